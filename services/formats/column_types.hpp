// The types that flags declare for the columns of a table, and the conversion of cells to them.
#pragma once

#include "schema/base/result.hpp"
#include "schema/remedy_wording.hpp"
#include "services/types/date_pattern.hpp"

#include <optional>
#include <string>
#include <vector>

namespace pessoa::formats {

enum class column_type : uint8_t {
  number, // a JSON number with the cell's digits
  date,   // "2026-12-15"
  time    // "2026-12-15T06:22:00", or in UTC and with Z if the cell has an offset
};

struct declared_column {
  std::string name; // as the flag spells it
  column_type type = column_type::number;
  std::optional<types::date_pattern> pattern = {}; // unless it is a number
};

// NAME=FORMAT. Error: invalid_argument.
result<declared_column> parse_date_column(std::string_view text);

// How a table writes its numbers.
struct number_style {
  std::optional<char> decimal_mark = {}; // without it, a number has a point and no other mark
  std::vector<std::string> currencies = {};
};

// '.' or ',', or the word point or comma. Error: invalid_argument.
result<char> parse_decimal_mark(std::string_view text);
// Error: invalid_argument, for text that could be part of a number.
result<std::string> parse_currency(std::string_view text);

// Converts the cells of one column.
class cell_converter {
public:
  // The JSON for the cell, which is null for a blank one. Error: invalid_argument, whose message continues a sentence
  // about the cell.
  result<std::string> convert(std::string_view cell, const declared_column& column, const number_style& style,
                              remedy_wording wording);
  // For a column without a declared type: the JSON number, unless the cell is other text or may be a code.
  std::optional<std::string> convert_if_number(std::string_view cell, const number_style& style);

private:
  std::optional<std::string> to_number(std::string_view cell, const number_style& style);
  [[nodiscard]] error refuse_number(std::string_view cell, const number_style& style,
                                    remedy_wording wording) const;

  std::string currency_; // of the first amount that had one; the others must have the same
};

// For a message. Unlike quoted(), it leaves the quotes and backslashes of a printable cell, as in 1'234.
std::string quote_cell(std::string_view text);

// The index of that name, or else of the only one that differs from it just in the case of its letters.
std::optional<size_t> find_column(std::string_view wanted, const std::vector<std::string_view>& names);

} // namespace pessoa::formats
