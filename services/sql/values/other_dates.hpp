// Dates and times in forms other than RFC 3339. Only a conversion reads them; keys and sorting take them for text.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace pessoa::sql {

inline constexpr std::string_view month_names[] = {"January",   "February", "March",    "April",
                                                   "May",       "June",     "July",     "August",
                                                   "September", "October",  "November", "December"};

// Rewrites 2026-5-24 6:22, 2026/05/24, 24 May 2026 or May 24, 2026 6:22 PM for parse_calendar_time(), which checks the
// ranges. None for a form such as 5/6/2026, in which day and month could be either way round.
std::optional<std::string> as_standard_time(std::string_view text);

// For a message: how to_date or to_timestamp would read the text. Empty if it is not like a date.
std::string advise_time_format(std::string_view text, bool wants_clock);

} // namespace pessoa::sql
