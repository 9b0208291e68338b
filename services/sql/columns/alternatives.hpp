// One description for records of several kinds.
#pragma once

#include "services/sql/columns/description.hpp"

namespace pessoa::sql {

// True of each record that fits one of them: a column with several types becomes JSON. The key is unknown.
record_description merge_alternatives(const std::vector<record_description>& alternatives);

} // namespace pessoa::sql
