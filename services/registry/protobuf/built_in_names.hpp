// Mends the text that Confluent's Java library prints. That uses (confluent.field_meta) without an import, and drops the dot
// that keeps such names from being looked up in a package like io.confluent.
#pragma once

#include <google/protobuf/descriptor.pb.h>

namespace pessoa::registry::protobuf {

// Returns whether the file has changed.
bool qualify_built_in_names(google::protobuf::FileDescriptorProto& file);

} // namespace pessoa::registry::protobuf
