// Access rules as people type them: the tools read them as the client's pessoa/access.hpp does.
#pragma once

#include "client/rule_text.hpp"

namespace pessoa::cli {

using client::pattern_of;
using client::principal_named;
using client::rule_for;
using client::user_removal;

} // namespace pessoa::cli
