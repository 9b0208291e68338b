// Decimals, times and UUIDs, between their text and Avro's numbers and bytes. Errors are invalid_record, without a path.
#pragma once

#include "services/registry/avro/types.hpp"

namespace pessoa::registry::avro {

// Converting takes quadratic time.
inline constexpr int32_t decimal_digits_max = 10'000;

// `unscaled` is a big-endian two's complement. A scale below 0 or above decimal_digits_max becomes an exponent.
result<std::string> format_decimal(std::string_view unscaled, int32_t scale);

struct decimal {
  std::string unscaled; // as short as it can be
  int32_t scale = 0;
};
// With the type's scale; a big-decimal has that of its text.
result<decimal> parse_decimal(std::string_view text, const type& as);

// Takes 12, 12.0 and 1.2e1.
result<int64_t> parse_whole_number(std::string_view text);

// None outside the years 1 to 9999, or outside the day. Requires, in both: a date, a time or a timestamp.
std::optional<std::string> format_time(int64_t count, const type& as);
result<int64_t> parse_time(std::string_view text, const type& as);

// Requires: 16 bytes.
std::string format_uuid(std::string_view bytes);
result<std::string> parse_uuid(std::string_view text);

inline constexpr std::array<std::string_view, 3> duration_members{"months", "days", "milliseconds"};

} // namespace pessoa::registry::avro
