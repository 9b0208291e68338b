// Protobuf's binary encoding as JSON.
#pragma once

#include "schema/base/result.hpp"
#include "services/registry/protobuf/plain_types.hpp"

namespace pessoa::registry::protobuf {

// See parsed_schema::decode().
result<void> decode_record(const pb::FileDescriptor& file, const plain_types& plain, std::string_view data,
                           std::string& json);

} // namespace pessoa::registry::protobuf
