// Decimals, times and UUIDs, between their text and Avro's numbers and bytes. Errors are invalid_record, without a path.
#pragma once

#include "services/registry/avro/types.hpp"
#include "services/types/binary_decimal.hpp"

namespace pessoa::registry::avro {

using types::decimal_digits_max, types::format_decimal;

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
