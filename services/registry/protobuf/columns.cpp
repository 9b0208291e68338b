#include "services/registry/protobuf/columns.hpp"

#include "services/registry/formats/schema_columns.hpp"
#include "services/registry/protobuf/linker.hpp"
#include "services/registry/protobuf/record_walk.hpp"

#include <set>

namespace pessoa::registry::protobuf {

namespace {

using types::data_kind;

// Adds the types of the fields of `message` and of its nested messages, other than `outermost`.
void add_field_types(const pb::Descriptor& message, const pb::Descriptor& outermost,
                     std::set<const pb::Descriptor*>& types) {
  for (int i = 0; i < message.field_count(); ++i)
    if (const auto* type = message.field(i)->message_type(); type != &outermost) types.insert(type);
  for (int i = 0; i < message.nested_type_count(); ++i)
    add_field_types(*message.nested_type(i), outermost, types);
}

// As the decoder prints a field that the data lacks.
std::optional<std::string> print_unset(const pb::FieldDescriptor& field) {
  if (is_nullable(field)) return std::nullopt;
  if (field.is_repeated()) return field.is_map() ? "{}" : "[]";
  switch (field.cpp_type()) {
  case pb::FieldDescriptor::CPPTYPE_STRING:
    return R"("")";
  case pb::FieldDescriptor::CPPTYPE_BOOL:
    return "false";
  case pb::FieldDescriptor::CPPTYPE_FLOAT:
  case pb::FieldDescriptor::CPPTYPE_DOUBLE:
    return "0.0";
  case pb::FieldDescriptor::CPPTYPE_ENUM:
    if (const auto* zero = field.enum_type()->FindValueByNumber(0)) return '"' + zero->name() + '"';
    [[fallthrough]];
  default:
    return "0";
  }
}

class protobuf_describer {
public:
  protobuf_describer(const plain_types& plain, const pool_list& versions)
      : plain_(plain), versions_(versions) {}

  types::record_description run(const pb::Descriptor& message) {
    const bool has_entered = budget_.enter(&message, 0, 0);
    types::record_description out{fields(message)};
    if (has_entered) budget_.leave();
    return out;
  }

private:
  std::vector<types::described_column> fields(const pb::Descriptor& message) {
    const auto& renamed = renamed_numbers(message);
    std::vector<types::described_column> out;
    for (int i = 0; i < message.field_count(); ++i) {
      const auto& field = *message.field(i);
      auto unset = renamed.contains(field.number()) ? std::nullopt : print_unset(field);
      if (field.enum_type() != nullptr && unset && !budget_.take(0, unset->size())) unset.reset();
      const bool may_be_null = is_nullable(field) && (!field.is_required() || is_any_value(field));
      out.push_back({field.name(), field_type(field), may_be_null, std::move(unset)});
    }
    return out;
  }

  const std::set<int>& renamed_numbers(const pb::Descriptor& message) {
    const auto [known, is_new] = renamed_.try_emplace(&message);
    for (size_t at = 0; is_new && at < versions_.size(); ++at) {
      const auto* other = versions_[at]->FindMessageTypeByName(message.full_name());
      for (int i = 0; other != nullptr && i < other->field_count(); ++i)
        if (const auto* now = message.FindFieldByNumber(other->field(i)->number());
            now != nullptr && now->name() != other->field(i)->name())
          known->second.insert(now->number());
    }
    return known->second;
  }

  [[nodiscard]] bool is_any_value(const pb::FieldDescriptor& field) const {
    return field.message_type() != nullptr && plain_.of(*field.message_type()) == plain_type::any_value;
  }

  types::data_type field_type(const pb::FieldDescriptor& field) {
    if (!field.is_repeated()) return single_type(field);
    const auto& element = field.is_map() ? *field.message_type()->field(1) : field;
    return collection_type(field.is_map() ? data_kind::map : data_kind::list,
                           {"", single_type(element), is_any_value(element)});
  }

  types::data_type single_type(const pb::FieldDescriptor& field) {
    if (placeholder_name(field) != nullptr) return {};
    switch (field.cpp_type()) {
    case pb::FieldDescriptor::CPPTYPE_INT32:
      return {data_kind::integer, 32};
    case pb::FieldDescriptor::CPPTYPE_UINT32:
    case pb::FieldDescriptor::CPPTYPE_INT64:
      return {data_kind::integer, 64};
    case pb::FieldDescriptor::CPPTYPE_UINT64:
      return {.kind = data_kind::decimal, .precision = 20, .scale = 0};
    case pb::FieldDescriptor::CPPTYPE_FLOAT:
      return {data_kind::floating, 32};
    case pb::FieldDescriptor::CPPTYPE_DOUBLE:
      return {data_kind::floating, 64};
    case pb::FieldDescriptor::CPPTYPE_BOOL:
      return {data_kind::boolean};
    case pb::FieldDescriptor::CPPTYPE_STRING:
      return {field.type() == pb::FieldDescriptor::TYPE_BYTES ? data_kind::bytes : data_kind::text};
    case pb::FieldDescriptor::CPPTYPE_ENUM:
      return enum_type(*field.enum_type());
    default:
      return message_type(*field.message_type());
    }
  }

  // In the order of the numbers. The decoder prints the first of several names for one.
  types::data_type enum_type(const pb::EnumDescriptor& of) {
    if (!budget_.take(static_cast<size_t>(of.value_count()), of.full_name().size())) return {};
    std::map<int, std::string> names;
    for (int i = 0; i < of.value_count(); ++i) {
      if (!budget_.take(0, of.value(i)->name().size())) return {};
      names.try_emplace(of.value(i)->number(), of.value(i)->name());
    }
    types::data_type out{.kind = data_kind::enumeration, .name = of.full_name()};
    for (auto& each : names)
      out.labels.push_back(std::move(each.second));
    return out;
  }

  types::data_type message_type(const pb::Descriptor& of) {
    switch (plain_.of(of)) {
    case plain_type::wrapper:
    case plain_type::collection:
      return field_type(*of.field(0));
    case plain_type::any_value:
      return {};
    case plain_type::timestamp:
      return {.kind = data_kind::timestamp, .precision = 9, .has_zone = true};
    case plain_type::duration:
      return {data_kind::interval};
    case plain_type::date:
      return {data_kind::date};
    case plain_type::time_of_day:
      return {.kind = data_kind::time, .precision = 9};
    case plain_type::decimal:
      return {data_kind::decimal};
    case plain_type::none:
      break;
    }
    if (!budget_.enter(&of, static_cast<size_t>(of.field_count()) + 1, 0)) return {};
    size_t name_bytes = 0;
    for (int i = 0; i < of.field_count(); ++i)
      name_bytes += of.field(i)->name().size();
    auto out = budget_.take(0, name_bytes) ? types::data_type{.kind = data_kind::record, .parts = fields(of)}
                                           : types::data_type{};
    budget_.leave();
    return out;
  }

  const plain_types& plain_;
  const pool_list& versions_;
  std::map<const pb::Descriptor*, std::set<int>> renamed_;
  column_budget budget_;
};

} // namespace

std::optional<types::record_description> columns_of(const pb::FileDescriptor& file, const plain_types& plain,
                                                    const pool_list& versions) {
  std::set<const pb::Descriptor*> used;
  for (int i = 0; i < file.message_type_count(); ++i)
    add_field_types(*file.message_type(i), *file.message_type(i), used);
  protobuf_describer describer{plain, versions};
  std::vector<types::record_description> alternatives;
  for (int i = 0; i < file.message_type_count(); ++i) {
    const auto& message = *file.message_type(i);
    if (i > 0 && used.contains(&message)) continue;
    if (plain.of(message) != plain_type::none) return std::nullopt;
    alternatives.push_back(describer.run(message));
  }
  return alternatives.empty() ? std::nullopt : std::optional{types::merge_alternatives(alternatives)};
}

} // namespace pessoa::registry::protobuf
