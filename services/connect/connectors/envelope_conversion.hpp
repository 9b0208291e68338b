// Gives a sink the rows of a topic whose description has an envelope. docs/reference/debezium.md
#pragma once

#include "services/connect/runtime/definition.hpp"

namespace pessoa::connect {

// Wraps `make_conversion`, unless the connector is a source, or archives records as they are. Requires: `select` has been read.
void add_envelopes(definition& into);

} // namespace pessoa::connect
