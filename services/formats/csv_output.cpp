#include "services/formats/csv_output.hpp"

#include "services/types/number_text.hpp"

#include <algorithm>
#include <array>

namespace pessoa::formats {

namespace {

bool is_control_or_space(char c) { return static_cast<unsigned char>(c) <= ' '; }

// Semicolons, tabs and bars separate the cells of other tables.
constexpr auto needs_quotes = [](char c) {
  return c == ',' || c == ';' || c == '\t' || c == '|' || c == '"' || c == '\r' || c == '\n';
};

// Spreadsheets skip white space before a formula, and those of East Asia also take full-width signs.
bool begins_with_sign(std::string_view text) {
  while (!text.empty() && is_control_or_space(text.front()))
    text.remove_prefix(1);
  return text.starts_with('=') || text.starts_with('+') || text.starts_with('-') || text.starts_with('@')
         || (text.starts_with('\xef')
             && std::ranges::any_of(std::array{"\uff1d", "\uff0b", "\uff0d", "\uff20"},
                                    [&](const char* sign) { return text.starts_with(sign); }));
}

// Text that only has apostrophes before a formula gets one more, so that a load can tell which is ours.
std::string_view after_apostrophes(std::string_view text) {
  return text.substr(std::min(text.find_first_not_of('\''), text.size()));
}

bool could_be_formula(std::string_view text) {
  text = after_apostrophes(text);
  if (text.starts_with('\t') || text.starts_with('\r') || text.starts_with('\n')) return true;
  return begins_with_sign(text) && !types::split_number(text);
}

// A spreadsheet that expects another delimiter ignores our quotes, and begins a cell or a row after this character.
// That cell goes on into our next ones, so it is no number.
bool could_begin_formula(std::string_view text, size_t index) {
  if (const char c = text[index]; c != ';' && c != '\t' && c != '\r' && c != '\n') return false;
  auto rest = after_apostrophes(text.substr(index + 1));
  rest.remove_prefix(std::min(rest.find_first_not_of("\" "), rest.size()));
  return !rest.empty() && !is_control_or_space(rest.front()) && begins_with_sign(rest);
}

} // namespace

void append_csv_cell(std::string& out, std::string_view text, csv_cells style) {
  const bool is_guarded = style == csv_cells::guarded;
  const auto* special = std::ranges::find_if(text, needs_quotes);
  const bool is_quoted = text.empty() || special != text.end() || text.front() == ' ' || text.back() == ' ';
  if (is_quoted) out += '"';
  if (is_guarded && could_be_formula(text)) out += '\'';
  const auto* written = text.begin();
  for (; special != text.end(); special = std::find_if(special + 1, text.end(), needs_quotes)) {
    const bool is_quote = *special == '"';
    if (!is_quote && !(is_guarded && could_begin_formula(text, static_cast<size_t>(special - text.begin()))))
      continue;
    out.append(std::string_view{written, special + 1}) += is_quote ? '"' : '\'';
    written = special + 1;
  }
  out.append(std::string_view{written, text.end()});
  if (is_quoted) out += '"';
}

std::string without_guards(std::string_view cell) {
  std::string out;
  for (size_t i = 0; i < cell.size(); ++i)
    if (cell[i] != '\'' || i == 0 || !could_begin_formula(cell, i - 1)) out += cell[i];
  if (out.starts_with('\'') && could_be_formula(out)) out.erase(0, 1);
  return out;
}

} // namespace pessoa::formats
