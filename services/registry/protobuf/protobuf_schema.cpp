#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "schema/base/utf8.hpp"
#include "services/registry/formats/parsers.hpp"
#include "services/registry/formats/schema_columns.hpp"
#include "services/registry/protobuf/columns.hpp"
#include "services/registry/protobuf/comparison.hpp"
#include "services/registry/protobuf/decoder.hpp"
#include "services/registry/protobuf/encoder.hpp"
#include "services/registry/protobuf/file_reader.hpp"
#include "services/registry/protobuf/linker.hpp"
#include "services/registry/protobuf/outline.hpp"
#include "services/registry/protobuf/record_walk.hpp"
#include "services/registry/protobuf/spelling.hpp"

#include <algorithm>

namespace pessoa::registry {

namespace protobuf {

namespace {

constexpr size_t listed_messages_max = 20, error_bytes_max = 500;

// The library quotes its input, which in a descriptor can be any bytes.
error invalid_schema(std::string_view message) {
  return {ec::invalid_argument, abbreviated(printable(message), error_bytes_max)};
}

void list_messages(const pb::Descriptor& message, std::vector<std::string>& names) {
  if (message.map_key() != nullptr || names.size() > listed_messages_max) return;
  names.push_back(names.size() < listed_messages_max ? message.full_name() : "...");
  for (int i = 0; i < message.nested_type_count(); ++i)
    list_messages(*message.nested_type(i), names);
}

result<void> check_indexes(const pb::Descriptor& type) {
  for (const auto* level = &type; level->containing_type() != nullptr; level = level->containing_type())
    if (const auto* other = declared_message(*level->containing_type(), level->index());
        other != nullptr && other != level)
      return error{ec::invalid_argument,
                   joined("some readers would take ", level->full_name(), " for ", other->full_name(),
                          ", because it is nested behind a map: declare it at the top level")};
  return {};
}

// Only a line feed ends a comment.
result<void> check_line_ends(std::string_view text) {
  for (auto at = text.find("//"); at != text.npos; at = text.find("//", at)) {
    const auto comment = text.substr(at, text.find('\n', at) - at);
    if (comment.find_first_of(";{}", comment.find('\r')) != comment.npos)
      return error{ec::invalid_argument, "a comment hides the lines after it, which end only in carriage "
                                         "returns: end lines with line feeds"};
    at += comment.size();
  }
  return {};
}

class protobuf_schema final : public parsed_schema {
public:
  protobuf_schema(std::unique_ptr<pb::DescriptorPool> pool, const pb::FileDescriptor& file,
                  std::string descriptor, std::string_view text)
      : pool_(std::move(pool)), file_(file), plain_(*pool_), descriptor_(std::move(descriptor)),
        came_serialized_(is_serialized(text)), mistake_(check_line_ends(text)) {}

  [[nodiscard]] schema_format format() const override { return schema_format::protobuf; }
  [[nodiscard]] std::string normal_form() const override { return to_base64(descriptor_); }
  [[nodiscard]] schema_outline outline(leeway allowed) const override {
    return outline_of(descriptor_, allowed);
  }
  [[nodiscard]] result<void> check_strictly() const override { return mistake_; }

  [[nodiscard]] std::vector<std::string> why_cannot_read(const parsed_schema& writer) const override {
    PESSOA_ASSERT(writer.format() == format());
    return compare(file_, static_cast<const protobuf_schema&>(writer).file_);
  }

  result<void> decode(std::string_view data, std::string& json) const override {
    return decode_record(file_, plain_, data, json);
  }

  [[nodiscard]] std::vector<std::string> member_names(std::string_view message) const override {
    const auto* type = find_message(message);
    return type == nullptr ? std::vector<std::string>{} : field_names(*type);
  }

  [[nodiscard]] result<void> check_message(std::string_view message) const override {
    if (const auto* type = find_message(message)) return check_indexes(*type);
    std::vector<std::string> names;
    for (int i = 0; i < file_.message_type_count(); ++i)
      list_messages(*file_.message_type(i), names);
    if (names.empty()) return error{ec::invalid_argument, "the schema defines no message: use one that does"};
    std::string list;
    for (const auto& name : names)
      list.append(list.empty() ? "" : ", ").append(name);
    return error{ec::invalid_argument,
                 joined("the schema has no message \"", abbreviated(printable(message), error_bytes_max),
                        "\": name one of ", list)};
  }

  [[nodiscard]] std::optional<std::string> converted_text(bool serialized) const override {
    if (serialized == came_serialized_) return std::nullopt;
    return serialized ? to_base64(descriptor_) : to_text(file_);
  }

  [[nodiscard]] std::optional<types::record_description>
  columns(const std::vector<schema_ptr>& versions) const {
    pool_list pools;
    for (const auto& each : versions)
      if (each->format() == format()) pools.push_back(static_cast<const protobuf_schema&>(*each).pool_.get());
    return columns_of(file_, plain_, pools);
  }

private:
  result<void> append_encoded(std::string_view json, std::string_view message, std::string& data,
                              record_checks checks) const override {
    const auto* type = find_message(message);
    if (type == nullptr) return error{ec::invalid_record, check_message(message).error().message};
    return encode_record(*type, plain_, json, data, checks);
  }

  // By its name within the package, or its full name.
  [[nodiscard]] const pb::Descriptor* find_message(std::string_view name) const {
    if (name.empty()) return file_.message_type_count() > 0 ? file_.message_type(0) : nullptr;
    for (const auto& prefix : {file_.package() + ".", std::string{}}) {
      const auto* found = pool_->FindMessageTypeByName(prefix + std::string{name});
      if (found != nullptr && found->file() == &file_ && !found->options().map_entry()) return found;
    }
    return nullptr;
  }

  std::unique_ptr<pb::DescriptorPool> pool_;
  const pb::FileDescriptor& file_;
  plain_types plain_;
  std::string descriptor_;
  bool came_serialized_;
  result<void> mistake_;
};

result<schema_ptr> parse(std::string_view text, const std::vector<dependency>& dependencies) {
  auto pool = std::make_unique<pb::DescriptorPool>();
  const auto file = link(text, dependencies, *pool);
  if (!file) return invalid_schema(file.error().message);
  auto descriptor = to_descriptor(**file);
  if (!descriptor)
    return invalid_schema(
        joined("an option's value is malformed, or nested more than ", nesting_max, " levels deep"));
  return schema_ptr{std::make_shared<protobuf_schema>(std::move(pool), **file, std::move(*descriptor), text)};
}

} // namespace

} // namespace protobuf

result<schema_ptr> parse_protobuf(std::string_view text, const std::vector<dependency>& dependencies) {
  // The library would write its warnings to stderr, and throws where one of its own checks fails.
  [[maybe_unused]] static auto* const replaced_handler = google::protobuf::SetLogHandler(nullptr);
  try {
    return protobuf::parse(text, dependencies);
  } catch (const google::protobuf::FatalException& failure) {
    return protobuf::invalid_schema("the schema is invalid: " + failure.message());
  }
}

std::optional<types::record_description> describe_protobuf_columns(const parsed_schema& schema,
                                                                   const std::vector<schema_ptr>& versions) {
  return dynamic_cast<const protobuf::protobuf_schema&>(schema).columns(versions);
}

} // namespace pessoa::registry
