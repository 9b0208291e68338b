// JSON in Avro's binary encoding.
#pragma once

#include "services/registry/avro/types.hpp"
#include "services/registry/formats/parsed_schema.hpp"

namespace pessoa::registry::avro {

// See parsed_schema::encode().
result<void> encode(const type& root, std::string_view json, std::string& data, record_checks checks);

} // namespace pessoa::registry::avro
