// The columns of an Avro schema.
#pragma once

#include "services/registry/avro/types.hpp"
#include "services/types/description.hpp"

namespace pessoa::registry::avro {

// See describe_columns().
std::optional<types::record_description> columns_of(const type& root);

} // namespace pessoa::registry::avro
