// JSON in Avro's binary encoding.
#pragma once

#include "registry/avro/types.hpp"

namespace pessoa::registry::avro {

// See parsed_schema::encode().
result<void> encode(const type& root, std::string_view json, std::string& data, bool checks_time_units);

} // namespace pessoa::registry::avro
