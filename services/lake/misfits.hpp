// Values that fit no column. Unless the sink keeps them in `_rest`, no commit may have one.
#pragma once

#include "services/lake/record_rows.hpp"
#include "services/lake/table_content.hpp"

#include <string>
#include <vector>

namespace pessoa::lake {

inline constexpr const char* misfit_remedy =
    "to keep such values in the columns _rest and _value, start the sink with keep_misfits = true";

// Of the first member of a row's `_rest`.
[[nodiscard]] std::string describe_misfit(const fields& columns, const std::string& rest);

struct staged_misfits {
  std::vector<std::string> paths; // of the files that have some
  std::vector<json_value> sample; // the `_rest` of the first rows
  std::string first;              // "partition 0, offset 17: the value ..."
};

// Among the live rows of the files that no commit has yet.
result<staged_misfits> find_staged_misfits(const table& of, table_content& content, const row_layout& layout);

} // namespace pessoa::lake
