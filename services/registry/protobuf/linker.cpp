#include "services/registry/protobuf/linker.hpp"

#include "schema/base/joined.hpp"
#include "services/registry/protobuf/built_in_names.hpp"
#include "services/registry/protobuf/declared_files.hpp"
#include "services/registry/protobuf/file_reader.hpp"

#include <algorithm>
#include <set>

namespace pessoa::registry::protobuf {

namespace {

// Serializers register no references for these folders.
bool is_in_known_folder(std::string_view path) {
  return path.starts_with("google/protobuf/") || path.starts_with("google/type/")
         || path.starts_with("confluent/");
}

const pb::FileDescriptor* library_file(const std::string& path) {
  return path.starts_with("google/protobuf/") ? pb::DescriptorPool::generated_pool()->FindFileByName(path)
                                              : nullptr;
}

struct first_link_error final : pb::DescriptorPool::ErrorCollector {
  void AddError(const std::string& file, const std::string& element, const pb::Message* /*descriptor*/,
                ErrorLocation /*location*/, const std::string& message) override {
    if (text.empty()) text = element == file ? message : element + ": " + message;
  }
  std::string text;
};

// Once one import is unknown, the library takes every misspelt type for a placeholder.
result<void> check_placeholder(const pb::FieldDescriptor& field) {
  const auto* name = placeholder_name(field);
  if (name == nullptr) return {};
  auto path = *name;
  std::replace(path.begin(), path.end(), '.', '/');
  if (is_in_known_folder(path)) return {};
  return error{ec::invalid_argument, joined(field.full_name(), ": \"", *name, "\" is not defined.")};
}

result<void> check_placeholders(const pb::Descriptor& message) {
  for (int i = 0; i < message.field_count(); ++i)
    PESSOA_CHECK(check_placeholder(*message.field(i)));
  for (int i = 0; i < message.nested_type_count(); ++i)
    PESSOA_CHECK(check_placeholders(*message.nested_type(i)));
  return {};
}

result<const pb::FileDescriptor*> build(const pb::FileDescriptorProto& file, pb::DescriptorPool& pool);

result<const pb::FileDescriptor*> build_text(const std::string& path, std::string_view text,
                                             pb::DescriptorPool& pool) {
  pb::FileDescriptorProto file;
  PESSOA_CHECK(read_file(text, file));
  file.set_name(path);
  auto built = build(file, pool);
  if (built || pool.FindFileByName(path) != nullptr || !qualify_built_in_names(file)) return built;
  return build(file, pool);
}

result<void> provide_import(const std::string& path, pb::DescriptorPool& pool) {
  if (pool.FindFileByName(path) != nullptr) return {};
  if (const auto* built_in = library_file(path)) {
    pb::FileDescriptorProto file;
    built_in->CopyTo(&file);
    PESSOA_CHECK(build(file, pool));
    return {};
  }
  for (const auto& [name, text] : declared_files) {
    if (name != path) continue;
    PESSOA_CHECK(build_text(path, text, pool));
    return {};
  }
  if (!is_in_known_folder(path))
    return error{ec::invalid_argument,
                 joined("the import \"", path,
                        "\" is unknown: register that file, and add a reference with this name")};
  pool.AllowUnknownDependencies();
  for (const auto& [name, text] : lenient_files)
    if (name == path) PESSOA_CHECK(build_text(path, text, pool));
  return {};
}

// The library checks only the entries that a map uses, and aborts when it is asked for the key of a malformed one.
result<void> check_map_entries(const pb::Descriptor& message, bool is_used) {
  if (message.options().map_entry() && !is_used)
    return error{ec::invalid_argument,
                 joined(message.full_name(),
                        " has the option map_entry, and no map uses it: declare a map<KEY, VALUE> instead")};
  std::set<const pb::Descriptor*> entries;
  for (int i = 0; i < message.field_count(); ++i)
    if (message.field(i)->is_map()) entries.insert(message.field(i)->message_type());
  for (int i = 0; i < message.nested_type_count(); ++i)
    PESSOA_CHECK(check_map_entries(*message.nested_type(i), entries.contains(message.nested_type(i))));
  return {};
}

result<const pb::FileDescriptor*> build(const pb::FileDescriptorProto& file, pb::DescriptorPool& pool) {
  for (const auto& path : file.dependency())
    PESSOA_CHECK(provide_import(path, pool));
  first_link_error problem;
  const auto* built = pool.BuildFileCollectingErrors(file, &problem);
  if (built == nullptr) return error{ec::invalid_argument, problem.text};
  for (int i = 0; i < built->message_type_count(); ++i) {
    PESSOA_CHECK(check_placeholders(*built->message_type(i)));
    PESSOA_CHECK(check_map_entries(*built->message_type(i), false));
  }
  return built;
}

} // namespace

const std::string* placeholder_name(const pb::FieldDescriptor& field) {
  if (const auto* type = field.message_type(); type != nullptr && type->file()->is_placeholder())
    return &type->full_name();
  if (const auto* type = field.enum_type(); type != nullptr && type->file()->is_placeholder())
    return &type->full_name();
  return nullptr;
}

result<const pb::FileDescriptor*> link(std::string_view text, const std::vector<dependency>& dependencies,
                                       pb::DescriptorPool& pool) {
  for (const auto& [name, source] : dependencies) {
    if (library_file(name) != nullptr || pool.FindFileByName(name) != nullptr) continue;
    if (const auto built = build_text(name, source, pool); !built)
      return error{ec::invalid_argument, joined("in the reference \"", name, "\": ", built.error().message)};
  }
  std::string name = "default"; // as in Confluent's descriptors
  while (pool.FindFileByName(name) != nullptr)
    name += '_';
  return build_text(name, text, pool);
}

} // namespace pessoa::registry::protobuf
