#include "services/types/local_days.hpp"

#include "services/types/time_text.hpp"

namespace pessoa::types {

int64_t start_of_day(const time_zone& zone, int64_t day) {
  const auto midnight = day * micros_per_day, latest = zone.to_utc(midnight);
  // Where the clocks go back to midnight, it occurs twice.
  const auto earlier = midnight - zone.offset_at(latest - micros_per_day);
  return (earlier + zone.offset_at(earlier) == midnight ? earlier : latest) / micros_per_ms;
}

int64_t day_of(const time_zone& zone, int64_t time_ms) {
  auto day = floor_div(time_ms, ms_per_day) + 1;
  while (start_of_day(zone, day) > time_ms)
    --day;
  return day;
}

bool is_always_utc(const time_zone& zone) {
  return zone.offset_at(0) == 0 && zone.offset_range_micros() == 0;
}

std::optional<std::string> warn_of_utc_windows(const time_zone& zone, int64_t advance_ms) {
  constexpr int64_t january_2026 = 20'454, july_2026 = 20'635;
  for (const auto day : {january_2026, july_2026})
    if (zone.offset_at(day * micros_per_day) / micros_per_ms % advance_ms != 0)
      return "these windows are aligned to UTC, not to " + zone.name()
             + "; only those whose size and advance are written in days follow the time zone";
  return std::nullopt;
}

} // namespace pessoa::types
