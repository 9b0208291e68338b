#include "services/program/table.hpp"

#include "schema/base/assert.hpp"
#include "schema/base/printable.hpp"
#include "schema/base/utf8.hpp"

#include <algorithm>
#include <clocale>
#include <cstdlib>
#include <cwchar>

namespace pessoa::program {

size_t display_width(std::string_view text) {
  const auto is_ascii = [](unsigned char c) { return c < 0x80; };
  if (std::ranges::all_of(text, is_ascii)) return text.size();
  // The output is UTF-8 whatever the user's locale is.
  static const locale_t utf8 = ::newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  const locale_t before = ::uselocale(utf8);
  size_t width = 0;
  for (size_t at = 0; at < text.size(); ++at) {
    if (!begins_character(text[at])) continue;
    wchar_t character = L' ';
    std::mbstate_t state{};
    if (!is_ascii(text[at])) (void)std::mbrtowc(&character, &text[at], text.size() - at, &state);
    width += static_cast<size_t>(std::abs(::wcwidth(character))); // -1 if it is unknown
  }
  ::uselocale(before);
  return width;
}

table::table(std::vector<std::string> columns) {
  for (auto& name : columns) {
    right_.push_back(!name.empty() && name.front() == '>');
    if (right_.back()) name.erase(0, 1);
  }
  row(std::move(columns));
}

void table::row(std::vector<std::string> cells) {
  PESSOA_ASSERT(cells.size() == right_.size(), cells.size(), right_.size());
  std::ranges::transform(cells, cells.begin(), printable);
  rows_.push_back(std::move(cells));
}

std::string table::text() const {
  std::vector<size_t> widths(right_.size());
  for (auto& cells : rows_)
    for (size_t i = 0; i < cells.size(); ++i)
      widths[i] = std::max(widths[i], display_width(cells[i]));
  std::string out;
  for (auto& cells : rows_) {
    std::string line;
    for (size_t i = 0; i < cells.size(); ++i) {
      std::string space(widths[i] - display_width(cells[i]), ' ');
      if (i > 0) line.append("  ");
      line.append(right_[i] ? space + cells[i] : cells[i] + space);
    }
    line.erase(line.find_last_not_of(' ') + 1);
    out.append(line).push_back('\n');
  }
  return out;
}

} // namespace pessoa::program
