// pessoa top: the traffic and sizes of nodes, topics and partitions.
#pragma once

#include "services/program/command.hpp"

namespace pessoa::cli {

void add_top(program::command root, program::invocation& inv);

} // namespace pessoa::cli
