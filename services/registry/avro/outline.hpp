// The outline of an Avro schema. It has each named type once, wherever that is defined.
#pragma once

#include "services/registry/formats/parsed_schema.hpp"

namespace pessoa::registry::avro {

// From the normal forms of the references, and last that of the schema.
schema_outline outline_of(const std::vector<std::string>& normal_forms, leeway allowed);

} // namespace pessoa::registry::avro
