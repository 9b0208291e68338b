// Reads numbers as spreadsheets print them: -$4,196.00, 4.196,00 EUR, (9.75).
//
// The text alone does not tell which mark is the decimal one, so the caller names it. No digit is rounded.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace pessoa::types {

// The parts of an amount. They borrow from the text.
struct amount_text {
  bool negative = false;
  bool has_trailing_minus = false;
  std::string_view currency; // whatever else stands before or after the digits; may be empty
  std::string_view digits;   // with their marks
};

// None without digits, with two signs, or with other text on both sides of the digits.
std::optional<amount_text> split_amount(std::string_view text);

// "4196.00" for "4.196,00" and the mark ','. Thousands may be separated by the other mark, a space or an apostrophe.
// None for groups of a wrong size, so that 1.5 is never taken for 15.
std::optional<std::string> plain_digits(std::string_view digits, char decimal_mark);

// Removes the spaces at the front, also the no-break ones that spreadsheets write. False if there is none.
bool skip_blanks(std::string_view& text);

} // namespace pessoa::types
