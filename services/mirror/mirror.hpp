// Shared by the commands of `pessoa mirror`.
#pragma once

#include "services/common/program/command.hpp"

namespace pessoa::cli {

struct mirror_options;

void add_mirror(command root, invocation& inv);
void add_mirror_run(command mirror, invocation& inv);
void add_mirror_promote(command mirror, invocation& inv);

// Returns --from.
option add_mirror_options(command app, mirror_options& options);

} // namespace pessoa::cli
