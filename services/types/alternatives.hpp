// One description for records of several kinds.
#pragma once

#include "services/types/description.hpp"

namespace pessoa::types {

// True of each record that fits one of them: a column with several types becomes JSON. The key is unknown.
record_description merge_alternatives(const std::vector<record_description>& alternatives);

} // namespace pessoa::types
