// Detects the delimiter and the header row of a table from its first rows.
//
// A delimiter is plausible if most rows have several cells, and no more than its header. Rows above the header that cannot be part
// of a table are titles. If two readings are plausible, the error names the flag that decides.
#pragma once

#include "services/formats/csv_parser.hpp"
#include "services/formats/input_format.hpp"

#include <optional>

namespace pessoa::formats {

struct csv_layout {
  char delimiter = ',';
  uint64_t header_line = 1;
  bool single_column = false;               // no row of the sample has a delimiter, and none was given
  std::vector<size_t> unnamed_columns = {}; // that have values in the sample
};

// `sample` is the start of the input in UTF-8; `complete`: it is all of it. A delimiter or header line in `options`
// is taken as it is; if they name the columns, the layout's header line is where the table begins.
// Error: invalid_argument, with the line and a remedy.
result<csv_layout> detect_csv_layout(std::string_view sample, bool complete, const input_options& options);

// Whether the row has these names, of which there are several, in any letter case.
bool spells_names(const csv_row& row, const std::vector<std::string>& names);

// The first of the usual delimiters that occurs in `text`.
std::optional<char> find_usual_delimiter(std::string_view text);

} // namespace pessoa::formats
