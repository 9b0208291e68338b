// The two spellings of a linked file. Neither has comments.
#pragma once

#include <google/protobuf/descriptor.h>

#include <optional>
#include <string>

namespace pessoa::registry::protobuf {

namespace pb = google::protobuf;

// A FileDescriptorProto with the same bytes for all ways to write the schema. None if an option's value is malformed.
std::optional<std::string> to_descriptor(const pb::FileDescriptor& file);

// Unlike the library's DebugString(), it keeps the order of nested messages, on which message indexes depend.
std::string to_text(const pb::FileDescriptor& file);

std::string default_json_name(const pb::FieldDescriptor& field);

} // namespace pessoa::registry::protobuf
