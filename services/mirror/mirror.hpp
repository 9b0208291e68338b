// Shared by the commands of `pessoa mirror`.
#pragma once

#include "services/program/command.hpp"

namespace pessoa::mirror {

struct mirror_options;

void add_mirror(program::command root, program::invocation& inv);
void add_mirror_run(program::command mirror, program::invocation& inv);
void add_mirror_promote(program::command mirror, program::invocation& inv);

// Returns --from.
program::option add_mirror_options(program::command app, mirror_options& options);

} // namespace pessoa::mirror
