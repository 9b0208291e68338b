// Parses values of the command line. Each is taken whole or refused (invalid_argument with the text and what
// is expected).
#pragma once

#include "schema/base/result.hpp"
#include "schema/base/units.hpp"
#include "schema/ids.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

namespace pessoa::program {

// Decimal digits, with a sign where `min` is negative.
result<int64_t> parse_integer(std::string_view text, int64_t min, int64_t max, std::string_view what);
// 250ms, 10s, 5m, 2h, 7d; a bare number is refused: seconds and milliseconds are too easily confused.
result<std::chrono::milliseconds> parse_duration(std::string_view text);
// A size or a count: 100, 64k, 1MB, 1.5GiB (schema/base/units.hpp).
result<uint64_t> parse_amount(std::string_view text, std::string_view what);
// Records per second: 1000, 10k, 2.5/s, 1000/s. Above 0.
result<double> parse_rate(std::string_view text);
// 2026-11-20T10:43:00.5+01:00, or another form of services/types/time_text.hpp with a zone; nullopt for anything else.
std::optional<timestamp> parse_rfc3339(std::string_view text);
// An RFC 3339 time, a number since 1970 (its size tells the unit; a small one is milliseconds), or
// a duration back from `now` ("-1h").
result<timestamp> parse_time(std::string_view text, timestamp now);
// "k=v", split at the first '='. `what` is for the message.
result<std::pair<std::string, std::string>> parse_pair(std::string_view text, std::string_view what);

std::string format_time(timestamp t);     // 2026-11-20T10:43:00.123Z
std::string format_count(uint64_t count); // "1,234,567"

// Texts or numbers in one text.
template <class Items>
std::string join(const Items& items, std::string_view separator) {
  std::string out;
  for (auto& item : items) {
    if (!out.empty()) out += separator;
    if constexpr (std::is_arithmetic_v<typename Items::value_type>)
      out += std::to_string(item);
    else
      out += item;
  }
  return out;
}

} // namespace pessoa::program
