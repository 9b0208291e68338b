#include "tools/common/formats/csv_output.hpp"

#include "sql/text/number_text.hpp"

namespace pessoa::cli {

namespace {

// Spreadsheets may trim spaces before they look at a cell.
bool could_be_formula(std::string_view text) {
  const auto first = text.find_first_not_of(' ');
  return first != std::string_view::npos
         && std::string_view{"=+-@\t\r\n"}.find(text[first]) != std::string_view::npos
         && !sql::split_number(text);
}

} // namespace

void append_csv_cell(std::string& out, std::string_view text, csv_cells style) {
  const bool is_guarded = style == csv_cells::guarded && could_be_formula(text);
  // Semicolons and tabs separate cells in some locales.
  const bool is_quoted = text.empty() || text.find_first_of(",;\t\"\r\n") != std::string_view::npos
                         || text.front() == ' ' || text.back() == ' ';
  if (is_quoted) out += '"';
  if (is_guarded) out += '\'';
  for (const char c : text)
    out.append(c == '"' ? 2 : 1, c);
  if (is_quoted) out += '"';
}

} // namespace pessoa::cli
