#include "services/formats/document_sniffer.hpp"

#include "services/formats/csv_parser.hpp"

#include <algorithm>
#include <set>
#include <vector>

namespace pessoa::formats {

namespace {

constexpr size_t header_bytes_max = 64 << 10, column_name_bytes_max = 64;

// An indented document, or a list of objects on one line. A line that is an object is a record.
bool begins_json_document(std::string_view line) {
  if (line == "{" || line == "[") return true;
  return line.starts_with('[') && trim_blanks(line.substr(1)).starts_with('{');
}

// Empty for broken quoting. `may_continue`: the line may end within a quoted cell.
std::vector<csv_cell> cells_of_line(std::string_view line, char delimiter, bool may_continue) {
  csv_parser parser{delimiter, 1};
  const auto parsed = parser.parse_row(line, true);
  return parsed || may_continue ? parser.row().cells : std::vector<csv_cell>{};
}

bool are_column_names(const std::vector<csv_cell>& cells) {
  std::set<std::string_view> names;
  for (const auto& cell : cells) {
    const auto name = trim_blanks(cell.text);
    if (name.empty()) continue;
    const bool is_name = name.size() <= column_name_bytes_max && (name[0] < '0' || name[0] > '9')
                         && name.find_first_of("={}<>\"") == std::string_view::npos;
    if (!is_name || !names.insert(name).second) return false;
  }
  return names.size() > 1;
}

bool begins_table(std::string_view header, std::string_view row) {
  return std::ranges::any_of(std::string_view{",;\t|"}, [&](char delimiter) {
    const auto names = cells_of_line(header, delimiter, false), cells = cells_of_line(row, delimiter, true);
    if (!are_column_names(names) || names.size() != cells.size()) return false;
    // Sentences have a space behind a comma.
    return header.find(std::string{delimiter, ' '}) == std::string_view::npos
           || row.find_first_of("0123456789") != std::string_view::npos;
  });
}

} // namespace

std::optional<document_kind> document_sniffer::add_line(std::string_view line) {
  if (is_decided_) return std::nullopt;
  if (line.starts_with("\xef\xbb\xbf")) line.remove_prefix(3);
  if (line.ends_with('\r')) line.remove_suffix(1);
  if (trim_blanks(line).empty()) return std::nullopt;
  is_decided_ = true;
  if (!first_line_.empty())
    return begins_table(first_line_, line.substr(0, header_bytes_max)) ? std::optional{document_kind::table}
                                                                       : std::nullopt;
  if (begins_json_document(trim_blanks(line))) return document_kind::json;
  if (line.size() == 5 && line.starts_with("sep=")) return document_kind::table;
  if (line.size() <= header_bytes_max && !line.starts_with('[')) {
    first_line_ = line;
    is_decided_ = false;
  }
  return std::nullopt;
}

} // namespace pessoa::formats
