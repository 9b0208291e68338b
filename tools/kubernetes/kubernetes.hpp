// pessoa kubernetes: the steps that the Helm chart's pods run. Each can be repeated after an interruption.
#pragma once

#include "services/program/command.hpp"

namespace pessoa::kubernetes {

void add_kubernetes(program::command root, program::invocation& inv);

} // namespace pessoa::kubernetes
