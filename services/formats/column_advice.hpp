// Words the flags that would convert a table's dates and amounts, ready to paste.
#pragma once

#include "services/formats/input_format.hpp"
#include "services/types/form_survey.hpp"

#include <map>

namespace pessoa::formats {

struct surveyed_column {
  std::string name;
  types::local_form form;
};

// The names of the columns that have a cell with that text.
using columns_by_text = std::map<std::string, std::vector<std::string>>;

// Where values can be read in several ways, a message has a line of flags for each.
struct column_advice {
  std::vector<std::string> warnings;
  std::optional<std::string> refusal; // a number has two readings, and no decimal mark is given
};
column_advice advise_on_columns(std::vector<surveyed_column> columns, const columns_by_text& with_null_words,
                                char delimiter, const input_options& given);

} // namespace pessoa::formats
