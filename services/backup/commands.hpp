// The subcommands `pessoa backup` and `pessoa restore`.
#pragma once

#include "services/program/command.hpp"

namespace pessoa::backup {

void add_backup(program::command root, program::invocation& inv);
void add_restore(program::command root, program::invocation& inv);

} // namespace pessoa::backup
