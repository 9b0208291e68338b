// pessoa apply FILE: makes topics, queues, users, access rules, quotas and schemas match a file. docs/reference/apply.md
#pragma once

#include "services/program/command.hpp"

namespace pessoa::cli {

void add_apply(program::command root, program::invocation& inv);

} // namespace pessoa::cli
