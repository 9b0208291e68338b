#include "services/registry/protobuf/file_reader.hpp"
#include "services/registry/protobuf/linker.hpp"
#include "services/registry/protobuf/spelling.hpp"

#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <algorithm>

namespace pessoa::registry::protobuf {

namespace {

// Options stay uninterpreted if a placeholder defines them.
template <class Proto>
void normalize_options(Proto& proto) {
  proto.mutable_options()->clear_uninterpreted_option();
  if (proto.options().ByteSizeLong() == 0) proto.clear_options();
}

void normalize(const pb::FieldDescriptor& field, pb::FieldDescriptorProto& proto) {
  normalize_options(proto);
  if (proto.json_name() == default_json_name(field)) proto.clear_json_name();
  if (const auto* name = placeholder_name(field)) {
    proto.clear_type();
    proto.set_type_name("." + *name);
  }
}

// Of a file or a message.
template <class Scope, class Proto>
void normalize_scope(const Scope& scope, Proto& proto) {
  normalize_options(proto);
  for (int i = 0; i < scope.extension_count(); ++i)
    normalize(*scope.extension(i), *proto.mutable_extension(i));
  for (auto& type : *proto.mutable_enum_type()) {
    normalize_options(type);
    for (auto& value : *type.mutable_value())
      normalize_options(value);
  }
}

void normalize(const pb::Descriptor& message, pb::DescriptorProto& proto) {
  normalize_scope(message, proto);
  for (int i = 0; i < message.field_count(); ++i)
    normalize(*message.field(i), *proto.mutable_field(i));
  for (auto& oneof : *proto.mutable_oneof_decl())
    normalize_options(oneof);
  for (auto& range : *proto.mutable_extension_range())
    normalize_options(range);
  for (int i = 0; i < message.nested_type_count(); ++i)
    normalize(*message.nested_type(i), *proto.mutable_nested_type(i));
}

void sort_imports(const pb::FileDescriptor& file, pb::FileDescriptorProto& proto) {
  auto& paths = *proto.mutable_dependency();
  std::sort(paths.begin(), paths.end());
  for (auto* indexes : {proto.mutable_public_dependency(), proto.mutable_weak_dependency()}) {
    for (auto& index : *indexes)
      index = static_cast<int>(std::lower_bound(paths.begin(), paths.end(), file.dependency(index)->name())
                               - paths.begin());
    std::sort(indexes->begin(), indexes->end());
  }
}

// Custom options are unknown fields so far, in the order and the pieces in which they were written.
std::optional<std::string> with_ordered_options(std::string bytes, const pb::DescriptorPool& pool) {
  const auto* definitions = pool.FindFileByName("google/protobuf/descriptor.proto");
  if (definitions == nullptr) return bytes;
  pb::DynamicMessageFactory factory;
  const std::unique_ptr<pb::Message> file{
      factory.GetPrototype(definitions->FindMessageTypeByName("FileDescriptorProto"))->New()};
  if (!parse_bounded(bytes, *file)) return std::nullopt;
  std::string ordered;
  {
    pb::io::StringOutputStream output{&ordered};
    pb::io::CodedOutputStream coded{&output};
    coded.SetSerializationDeterministic(true);
    file->SerializePartialToCodedStream(&coded);
  }
  return ordered;
}

} // namespace

std::string default_json_name(const pb::FieldDescriptor& field) {
  std::string name;
  char previous = 0;
  for (const char c : field.name()) {
    if (c != '_') name += previous == '_' && c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
    previous = c;
  }
  return name;
}

std::optional<std::string> to_descriptor(const pb::FileDescriptor& file) {
  pb::FileDescriptorProto proto;
  file.CopyTo(&proto);
  sort_imports(file, proto);
  normalize_scope(file, proto);
  for (int i = 0; i < file.message_type_count(); ++i)
    normalize(*file.message_type(i), *proto.mutable_message_type(i));
  for (auto& service : *proto.mutable_service()) {
    normalize_options(service);
    for (auto& method : *service.mutable_method())
      normalize_options(method);
  }
  return with_ordered_options(proto.SerializePartialAsString(), *file.pool());
}

} // namespace pessoa::registry::protobuf
