// One Protobuf file, from text or from a descriptor in base64, before its names are resolved.
#pragma once

#include "schema/base/result.hpp"

#include <google/protobuf/descriptor.pb.h>

#include <string_view>

namespace pessoa::registry::protobuf {

namespace pb = google::protobuf;

// Also refuses all that would cost the library too much stack, memory or time. Error: invalid_argument.
result<void> read_file(std::string_view text, pb::FileDescriptorProto& file);

bool is_serialized(std::string_view text);

// False if the bytes are malformed or nested too deeply.
bool parse_bounded(const std::string& bytes, pb::Message& into);

} // namespace pessoa::registry::protobuf
