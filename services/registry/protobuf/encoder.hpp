// JSON in Protobuf's binary encoding.
#pragma once

#include "schema/base/result.hpp"
#include "services/registry/formats/parsed_schema.hpp"
#include "services/registry/protobuf/plain_types.hpp"

namespace pessoa::registry::protobuf {

// Appends the message indexes and the data. Error: invalid_record, with the path.
result<void> encode_record(const pb::Descriptor& type, const plain_types& plain, std::string_view json,
                           std::string& data, record_checks checks);

// Both the declared names and the JSON names.
std::vector<std::string> field_names(const pb::Descriptor& type);

} // namespace pessoa::registry::protobuf
