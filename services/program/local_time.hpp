// Dates and times as people type them, in the time zone of this machine (TZ) unless they name another.
#pragma once

#include "schema/ids.hpp"

#include <optional>
#include <string_view>

namespace pessoa::program {

// 2026-12-25 (its midnight), 2026-12-25T18:00 or "2026-12-25 18:00", or 18:00 on the day of `now`. Seconds, their fraction
// and a zone may follow. A time that occurs twice, when clocks are set back, is the earlier one.
std::optional<timestamp> parse_local_time(std::string_view text, timestamp now);

} // namespace pessoa::program
