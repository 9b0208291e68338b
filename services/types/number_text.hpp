// Decides which text is a number, and which is a truth value. SQL, the flags of streams and connectors all ask here.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace pessoa::types {

// The parts of -12.50e3. They borrow from the text.
struct number_text {
  bool negative = false;
  std::string_view whole, fraction; // digits; one of them may be empty
  int32_t exponent = 0;             // clamped to a million
  bool is_plain = false;            // as JSON writes it, without an exponent: not +7, 07, .5 or 7.
};

// None unless all of the text is a decimal number: no spaces, separators, units, NaN or Infinity.
std::optional<number_text> split_number(std::string_view text);

// PostgreSQL's spellings, in any case: true, yes, on, 1, their opposites, and their unique prefixes.
std::optional<bool> parse_boolean(std::string_view text);

} // namespace pessoa::types
