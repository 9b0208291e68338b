// pessoa top: the traffic and sizes of nodes, topics and partitions.
#pragma once

#include "services/common/program/command.hpp"

namespace pessoa::cli {

void add_top(command root, invocation& inv);

} // namespace pessoa::cli
