// Nodes of releases up to 0.4 send no reason. This is the only place that searches a node's message, to find it there.
#pragma once

#include "schema/error.hpp"

namespace pessoa::wire {

error_reason reason_from_earlier_node(const error& sent);

} // namespace pessoa::wire
