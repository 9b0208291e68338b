// The calendar days of a time zone, numbered from 1 January 1970, for windows. Times are milliseconds since 1970.
#pragma once

#include "services/types/time_zone.hpp"

namespace pessoa::types {

inline constexpr int64_t ms_per_day = 86'400'000;

// The first moment of the day. A day that the zone has skipped begins with the next one.
int64_t start_of_day(const time_zone& zone, int64_t day);
// The last day that begins at or before the time.
int64_t day_of(const time_zone& zone, int64_t time_ms);

[[nodiscard]] bool is_always_utc(const time_zone& zone);
// For windows that count from 1970 in UTC: a warning if they would not begin at the zone's round times.
std::optional<std::string> warn_of_utc_windows(const time_zone& zone, int64_t advance_ms);

} // namespace pessoa::types
