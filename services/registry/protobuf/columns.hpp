// The columns of a Protobuf schema.
#pragma once

#include "services/registry/protobuf/plain_types.hpp"
#include "services/types/description.hpp"

namespace pessoa::registry::protobuf {

using pool_list = std::vector<const pb::DescriptorPool*>;

// See describe_columns(). Each record names its own message, so this is true of the file's first message, and of the
// other top-level ones that are no field's type.
std::optional<types::record_description> columns_of(const pb::FileDescriptor& file, const plain_types& plain,
                                                    const pool_list& versions);

} // namespace pessoa::registry::protobuf
