// JSON in Avro's binary encoding.
#pragma once

#include "services/registry/avro/types.hpp"
#include "services/registry/formats/parsed_schema.hpp"

namespace pessoa::registry::avro {

// See parsed_schema::encode().
result<void> encode(const type& root, std::string_view json, std::string& data, record_checks checks);
// The same for a field's default. It lowers `steps_left`, and fails if they run out. Requires: the field has a default.
result<void> encode_default(const field& of, std::string& data, size_t& steps_left);

} // namespace pessoa::registry::avro
