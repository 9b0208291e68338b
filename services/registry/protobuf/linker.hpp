// Resolves the imports and names of a schema, from its references and the built-in files alone.
#pragma once

#include "services/registry/formats/parsed_schema.hpp"

#include <google/protobuf/descriptor.h>

namespace pessoa::registry::protobuf {

namespace pb = google::protobuf;

// The file lives as long as the pool. Error: invalid_argument.
result<const pb::FileDescriptor*> link(std::string_view text, const std::vector<dependency>& dependencies,
                                       pb::DescriptorPool& pool);

// The full name of the field's type, if that comes from an import of which we know only the name. Text does not tell
// whether such a type is a message or an enum.
const std::string* placeholder_name(const pb::FieldDescriptor& field);

} // namespace pessoa::registry::protobuf
