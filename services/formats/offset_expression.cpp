#include "services/formats/offset_expression.hpp"

#include "schema/topic_config.hpp"
#include "services/program/local_time.hpp"
#include "services/program/values.hpp"

#include <charconv>

namespace pessoa::formats {

namespace {

std::optional<int64_t> whole_number(std::string_view text) {
  int64_t value = 0;
  bool digit = !text.empty() && text.front() >= '0' && text.front() <= '9';
  auto parsed = std::from_chars(text.data(), text.data() + text.size(), value);
  if (!digit || parsed.ec != std::errc{} || parsed.ptr != text.data() + text.size()) return std::nullopt;
  return value;
}

std::optional<place> parse_place(std::string_view text, timestamp now) {
  using kind = place::kind;
  if (text == "start" || text == "beginning" || text == "earliest") return place{kind::start, 0};
  if (text == "end" || text == "latest") return place{kind::end, 0};
  if (text.starts_with('@')) {
    if (auto time = program::parse_time(text.substr(1), now)) return place{kind::time, time->value()};
    if (auto time = program::parse_local_time(text.substr(1), now)) return place{kind::time, time->value()};
    return std::nullopt;
  }
  auto of = text.starts_with('+') ? kind::from_start : text.starts_with('-') ? kind::from_end : kind::exact;
  auto number = whole_number(of == kind::exact ? text : text.substr(1));
  if (!number) return std::nullopt;
  return place{of, *number};
}

} // namespace

result<reading_range> parse_offset(std::string_view text, timestamp now) {
  if (auto whole = parse_place(text, now)) return reading_range{*whole, {}};
  auto as_time = std::string{'@'}.append(text);
  if (parse_place(as_time, now) && text.find_first_not_of("0123456789:") != std::string_view::npos)
    return error{ec::invalid_argument,
                 "offset " + pessoa::quoted(text) + " is a time: write " + pessoa::quoted(as_time)};
  // Times contain colons, so every one of them may be the divider.
  for (size_t colon = text.find(':'); colon != std::string_view::npos; colon = text.find(':', colon + 1)) {
    auto left = text.substr(0, colon);
    auto right = text.substr(colon + 1);
    if (left.empty() && right.empty()) break;
    auto from = left.empty() ? std::optional{place{}} : parse_place(left, now);
    auto to = right.empty() ? std::optional<place>{} : parse_place(right, now);
    if (!from || (!right.empty() && !to)) continue;
    if (from->of == place::kind::time && to && to->of == place::kind::exact) {
      if (left.size() <= 3) break; // a time of day that does not exist, such as @25:00
      return error{ec::invalid_argument, "offset " + pessoa::quoted(text)
                                             + " mixes a time and an offset; did you mean "
                                             + std::string{left} + ":@" + std::string{right} + "?"};
    }
    return reading_range{*from, to};
  }
  return error{ec::invalid_argument, "offset " + pessoa::quoted(text)
                                         + " is not one of start, end, N, +N (from the start), -N (from the "
                                           "end), A:B, or a time such as @-1h, @18:00,"
                                           " @2026-12-25, @2026-12-25T18:00:00Z or @SECONDS since 1970"};
}

} // namespace pessoa::formats
