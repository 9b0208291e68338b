#include "services/registry/protobuf/built_in_names.hpp"

#include "services/registry/protobuf/file_reader.hpp"

#include <algorithm>

namespace pessoa::registry::protobuf {

namespace {

struct name_qualifier {
  bool uses_meta = false, has_changed = false;

  void qualify(std::string& name) {
    for (const auto* package : {"confluent.", "google.protobuf.", "google.type."})
      if (name.starts_with(package)) {
        name.insert(0, 1, '.');
        has_changed = true;
      }
    uses_meta |= name.starts_with(".confluent.") && name.ends_with("_meta");
  }

  void visit(pb::Message& part) {
    if (auto* option = dynamic_cast<pb::UninterpretedOption::NamePart*>(&part))
      qualify(*option->mutable_name_part());
    if (auto* field = dynamic_cast<pb::FieldDescriptorProto*>(&part);
        field != nullptr && field->has_type_name())
      qualify(*field->mutable_type_name());
    const auto& reflection = *part.GetReflection();
    std::vector<const pb::FieldDescriptor*> children;
    reflection.ListFields(part, &children);
    for (const auto* child : children) {
      if (child->message_type() == nullptr) continue;
      if (!child->is_repeated()) visit(*reflection.MutableMessage(&part, child));
      for (int i = 0; child->is_repeated() && i < reflection.FieldSize(part, child); ++i)
        visit(*reflection.MutableRepeatedMessage(&part, child, i));
    }
  }
};

} // namespace

bool qualify_built_in_names(pb::FileDescriptorProto& file) {
  constexpr auto meta_path = "confluent/meta.proto";
  name_qualifier names;
  names.visit(file);
  if (!names.uses_meta || std::count(file.dependency().begin(), file.dependency().end(), meta_path) > 0)
    return names.has_changed;
  file.add_dependency(meta_path);
  return true;
}

} // namespace pessoa::registry::protobuf
