// Protobuf's binary encoding as JSON.
#pragma once

#include "registry/protobuf/plain_types.hpp"
#include "schema/base/result.hpp"

namespace pessoa::registry::protobuf {

// See parsed_schema::decode().
result<void> decode_record(const pb::FileDescriptor& file, const plain_types& plain, std::string_view data,
                           std::string& json);

} // namespace pessoa::registry::protobuf
