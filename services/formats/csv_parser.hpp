// Splits CSV text into rows and cells. The text may arrive in pieces of any size.
//
// The syntax is RFC 4180's with any one-byte delimiter. Lines end in LF, CRLF or CR. Spaces around a quoted cell are
// dropped, and a quote inside an unquoted cell is data. Cells keep their bytes, line breaks included.
#pragma once

#include "schema/base/result.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace pessoa::formats {

// Without the spaces and tabs at both ends.
std::string_view trim_blanks(std::string_view text);

// An invalid_argument error that begins with the line number.
error csv_error(uint64_t line, const std::string& message);

struct csv_cell {
  std::string text;
  bool quoted = false;
  [[nodiscard]] bool blank() const { return trim_blanks(text).empty(); }
};

struct csv_row {
  uint64_t line = 0; // of its first byte, from 1
  std::vector<csv_cell> cells;
  bool lacks_line_end = false;
  // The number of cells up to the last one that is not blank; 0 for an empty row.
  [[nodiscard]] size_t width() const;
};

class csv_parser {
public:
  // Lines before `first_line` are skipped without parsing.
  csv_parser(char delimiter, uint64_t first_line) : delimiter_(delimiter), first_line_(first_line) {}

  // Consumes `text` up to the end of the next row; false if the text ran out first. `last`: no text follows.
  // Errors: invalid_argument for broken quoting; message_too_large as soon as a row exceeds the record limit.
  result<bool> parse_row(std::string_view& text, bool last);
  // Valid from a parse_row() that returned true until the next call.
  [[nodiscard]] const csv_row& row() const { return row_; }
  // The line of the next byte.
  [[nodiscard]] uint64_t line() const { return line_; }

private:
  enum class state { between_rows, unquoted, quoted, after_quote, after_quoted_cell };
  void take_ordinary_bytes(std::string_view& text);
  result<bool> consume(char c);
  result<void> begin_cell();

  char delimiter_;
  uint64_t first_line_;
  uint64_t line_ = 1;
  uint64_t quote_line_ = 0; // of the opening quote of the current cell
  bool after_return_ = false;
  bool cell_blank_ = true; // so far, so that a quote still opens it
  state state_ = state::between_rows;
  size_t row_bytes_ = 0;
  csv_row row_;
};

} // namespace pessoa::formats
