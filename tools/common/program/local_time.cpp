#include "tools/common/program/local_time.hpp"

#include "tools/common/program/values.hpp"

#include <ctime>
#include <string>

namespace pessoa::cli {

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
  // The text is completed to RFC 3339: 2026-12-25T18:00:00Z.
  constexpr size_t date_end = 10, minutes_end = 16;
  std::string full{text};
  if (full.find(':') == 1) full.insert(full.begin(), '0');
  if (full.find(':') == 2)
    full.insert(0, format_time(timestamp{now.value() + zone_offset_ms(now.value())}).substr(0, date_end + 1));
  if (full.size() == date_end) full += "T00:00";
  if (full.size() < minutes_end || full[4] != '-') return std::nullopt;
  if (full.size() == minutes_end || full[minutes_end] != ':')
    full = full.substr(0, minutes_end).append(":00").append(full, minutes_end);
  bool has_zone = full.find_first_of("Zz+-", minutes_end) != std::string::npos;
  auto parsed = parse_time(has_zone ? full : full + "Z", now);
  if (!parsed) return std::nullopt;
  return has_zone ? *parsed : timestamp{local_to_utc(parsed->value())};
}

} // namespace pessoa::cli
