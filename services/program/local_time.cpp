#include "services/program/local_time.hpp"

#include "services/program/values.hpp"
#include "services/types/time_text.hpp"

#include <ctime>
#include <string>

namespace pessoa::program {

namespace {

// Local time minus UTC at that moment.
int64_t zone_offset_ms(int64_t utc_ms) {
  auto seconds = static_cast<time_t>(utc_ms / 1000);
  std::tm fields{};
  ::tzset();
  return ::localtime_r(&seconds, &fields) != nullptr ? int64_t{fields.tm_gmtoff} * 1000 : 0;
}

int64_t local_to_utc(int64_t local_ms) {
  constexpr int64_t day_ms = 86'400'000;
  auto before = zone_offset_ms(local_ms - day_ms), after = zone_offset_ms(local_ms + day_ms);
  auto applies = [&](int64_t offset) { return zone_offset_ms(local_ms - offset) == offset; };
  return local_ms - (applies(before) || !applies(after) ? before : after);
}

} // namespace

std::optional<timestamp> parse_local_time(std::string_view text, timestamp now) {
  constexpr size_t date_size = 10;
  std::string full{text};
  if (full.find(':') == 1) full.insert(full.begin(), '0');
  if (full.find(':') == 2)
    full.insert(0,
                format_time(timestamp{now.value() + zone_offset_ms(now.value())}).substr(0, date_size + 1));
  const auto time = types::parse_calendar_time(full);
  if (!time) return std::nullopt;
  const auto millis = types::floor_div(time->micros, types::micros_per_ms);
  return timestamp{time->has_zone ? millis : local_to_utc(millis)};
}

} // namespace pessoa::program
