// A description of columns as an operator writes it. Readers ignore what they do not know, but here that is a mistake.
#pragma once

#include "schema/base/result.hpp"

#include <string>
#include <string_view>

namespace pessoa::cli {

// The JSON to publish. Error: invalid_argument, also for an unknown type, and for a member that would be dropped.
result<std::string> parse_description_file(std::string_view text);

} // namespace pessoa::cli
