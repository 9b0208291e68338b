// Confluent's rules for changes of a Protobuf schema.
#pragma once

#include <google/protobuf/descriptor.h>

#include <string>
#include <vector>

namespace pessoa::registry::protobuf {

namespace pb = google::protobuf;

// See parsed_schema::why_cannot_read().
std::vector<std::string> compare(const pb::FileDescriptor& reader, const pb::FileDescriptor& writer);

} // namespace pessoa::registry::protobuf
