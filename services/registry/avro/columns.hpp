// The columns of an Avro schema.
#pragma once

#include "services/registry/avro/types.hpp"
#include "services/sql/columns/description.hpp"

namespace pessoa::registry::avro {

// See describe_columns().
std::optional<sql::record_description> columns_of(const type& root);

} // namespace pessoa::registry::avro
