// The outline of a Protobuf schema. The order of messages always counts, because records name them by position.
#pragma once

#include "services/registry/formats/parsed_schema.hpp"

namespace pessoa::registry::protobuf {

// From the result of to_descriptor().
schema_outline outline_of(const std::string& descriptor, leeway allowed);

} // namespace pessoa::registry::protobuf
