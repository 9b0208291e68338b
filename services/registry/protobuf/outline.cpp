#include "services/registry/protobuf/outline.hpp"

#include "schema/base/crypto.hpp"
#include "services/registry/formats/outline.hpp"
#include "services/registry/protobuf/file_reader.hpp"

namespace pessoa::registry::protobuf {

namespace {

// Moves the parts of a descriptor into an outline. The rest of a file or a message is one entry.
struct descriptor_splitter {
  leeway allowed;
  schema_outline out = {};

  template <class Part>
  void take_named(const std::string& scope, pb::RepeatedPtrField<Part>& parts) {
    for (auto& part : parts) {
      const auto path = outline_path(scope, part.name());
      if (allowed < leeway::normalized) out[outline_path(scope, "the order")] += part.name() + " ";
      part.clear_name();
      out[path] += part.ShortDebugString();
    }
    parts.Clear();
  }

  void take_messages(const std::string& scope, pb::RepeatedPtrField<pb::DescriptorProto>& messages) {
    for (auto& message : messages) {
      // Printers move the entries of maps.
      if (allowed < leeway::generated || !message.options().map_entry())
        out[outline_path(scope, "the messages")] += message.name() + " ";
      take_message(outline_path(scope, message.name()), message);
    }
    messages.Clear();
  }

  void take_message(const std::string& path, pb::DescriptorProto& message) {
    for (auto& field : *message.mutable_field()) {
      if (!field.has_oneof_index()) continue;
      out[outline_path(path, field.name())] =
          outline_path("oneof", message.oneof_decl(field.oneof_index()).name()) + " ";
      field.clear_oneof_index();
    }
    take_named(path, *message.mutable_field());
    take_named(path, *message.mutable_oneof_decl());
    take_named(path, *message.mutable_enum_type());
    take_named(path, *message.mutable_extension());
    take_messages(path, *message.mutable_nested_type());
    out[path] = message.ShortDebugString();
  }
};

} // namespace

schema_outline outline_of(const std::string& descriptor, leeway allowed) {
  pb::FileDescriptorProto file;
  if (!parse_bounded(descriptor, file)) return {{"the file", to_base64(descriptor)}};
  descriptor_splitter parts{allowed};
  parts.take_messages("", *file.mutable_message_type());
  parts.take_named("", *file.mutable_enum_type());
  parts.take_named("", *file.mutable_extension());
  parts.take_named("", *file.mutable_service());
  file.clear_name();
  if (allowed == leeway::generated) {
    // Build tools set java_package and the like. Custom options are unknown fields.
    pb::FileOptions custom;
    custom.mutable_unknown_fields()->MergeFrom(file.options().unknown_fields());
    *file.mutable_options() = std::move(custom);
  }
  parts.out["the file"] = file.ShortDebugString();
  return std::move(parts.out);
}

} // namespace pessoa::registry::protobuf
