#include "services/formats/csv_parser.hpp"

#include "schema/topic_config.hpp"
#include "services/formats/input_format.hpp"

#include <fmt/format.h>

namespace pessoa::formats {

namespace {
// A cell takes more memory than its delimiter, so cells have a limit of their own. Spreadsheets end at 16,384.
constexpr size_t cells_per_row_max = 100'000;
} // namespace

std::string_view trim_blanks(std::string_view text) {
  while (!text.empty() && (text.front() == ' ' || text.front() == '\t'))
    text.remove_prefix(1);
  while (!text.empty() && (text.back() == ' ' || text.back() == '\t'))
    text.remove_suffix(1);
  return text;
}

error csv_error(uint64_t line, const std::string& message) {
  return {ec::invalid_argument, fmt::format("line {}: {}", line, message)};
}

size_t csv_row::width() const {
  auto count = cells.size();
  while (count > 0 && cells[count - 1].blank())
    --count;
  return count;
}

// Appends the bytes that change no state to the cell, short of the last one and of the row's limit.
void csv_parser::take_ordinary_bytes(std::string_view& text) {
  const char stop = state_ == state::quoted ? '"' : delimiter_;
  const auto count_max =
      std::min(text.size() - 1, input_record_bytes_max - std::min(row_bytes_, input_record_bytes_max));
  size_t count = 0;
  while (count < count_max && text[count] != stop && text[count] != '\n' && text[count] != '\r')
    ++count;
  row_.cells.back().text.append(text.substr(0, count));
  text.remove_prefix(count);
  row_bytes_ += count;
  after_return_ = after_return_ && count == 0;
}

result<bool> csv_parser::parse_row(std::string_view& text, bool last) {
  while (!text.empty()) {
    if (state_ == state::quoted || (state_ == state::unquoted && !cell_blank_)) take_ordinary_bytes(text);
    char c = text.front();
    text.remove_prefix(1);
    bool completes_crlf = c == '\n' && after_return_;
    after_return_ = c == '\r';
    auto line = line_;
    if (c == '\r' || (c == '\n' && !completes_crlf)) ++line_;
    if (state_ == state::between_rows) {
      if (completes_crlf || line < first_line_) continue;
      row_.line = line;
      row_.cells.clear();
      row_bytes_ = 0;
      PESSOA_CHECK(begin_cell());
    }
    PESSOA_TRY(bool row_ended, consume(c));
    if (row_ended) return true;
    if (++row_bytes_ > input_record_bytes_max)
      return error{ec::message_too_large,
                   fmt::format("line {}: the row is longer than {} bytes{}", row_.line,
                               input_record_bytes_max,
                               state_ == state::quoted ? ": is a closing quote missing?" : "")};
  }
  if (!last || state_ == state::between_rows) return false;
  if (state_ == state::quoted)
    return csv_error(quote_line_,
                     "a quoted cell has no closing quote; add it, or check that the file is complete");
  state_ = state::between_rows;
  row_.lacks_line_end = true;
  return true;
}

// True if `c` ends the row.
result<bool> csv_parser::consume(char c) {
  auto& cell = row_.cells.back();
  if (state_ == state::quoted) {
    if (c == '"')
      state_ = state::after_quote;
    else
      cell.text.push_back(c);
  } else if (c == '\r' || c == '\n') {
    state_ = state::between_rows;
    return true;
  } else if (c == delimiter_) {
    PESSOA_CHECK(begin_cell());
  } else if (state_ == state::unquoted && c == '"' && cell_blank_) {
    cell = {"", true};
    quote_line_ = line_;
    state_ = state::quoted;
  } else if (state_ == state::unquoted) {
    cell_blank_ = cell_blank_ && c == ' ';
    cell.text.push_back(c);
  } else if (state_ == state::after_quote && c == '"') {
    cell.text.push_back(c);
    state_ = state::quoted;
  } else if (c == ' ' || c == '\t') {
    state_ = state::after_quoted_cell;
  } else {
    return csv_error(
        quote_line_,
        fmt::format("{} follows the closing quote of the cell {}; write a quote inside a cell as \"\", "
                    "and close every quoted cell",
                    pessoa::quoted({&c, 1}), pessoa::quoted(cell.text, 40)));
  }
  return false;
}

result<void> csv_parser::begin_cell() {
  if (row_.cells.size() == cells_per_row_max)
    return csv_error(
        row_.line,
        fmt::format("the row has more than {} cells; check that its line ends are there", cells_per_row_max));
  row_.cells.emplace_back();
  cell_blank_ = true;
  state_ = state::unquoted;
  return {};
}

} // namespace pessoa::formats
