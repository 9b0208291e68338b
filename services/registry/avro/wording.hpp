// Avro's types in messages.
#pragma once

#include "services/registry/avro/types.hpp"
#include "services/registry/formats/value_fault.hpp"

namespace pessoa::registry::avro {

// "long", "record shop.Order", "union of null, string"
std::string describe(const type& described);
// The same with the names of logical types: "decimal", "union of null, date".
std::string describe_values(const type& described);

} // namespace pessoa::registry::avro
