// Avro's binary encoding as JSON, in one pass.
#pragma once

#include "services/registry/avro/types.hpp"

namespace pessoa::registry::avro {

// See parsed_schema::decode().
result<void> decode(const type& root, std::string_view data, std::string& json);

} // namespace pessoa::registry::avro
