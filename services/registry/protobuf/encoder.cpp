#include "services/registry/protobuf/encoder.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/varint.hpp"
#include "services/registry/formats/json_value.hpp"
#include "services/registry/formats/parsed_schema.hpp"
#include "services/registry/formats/time_units.hpp"
#include "services/registry/formats/value_fault.hpp"
#include "services/registry/protobuf/linker.hpp"
#include "services/registry/protobuf/record_walk.hpp"
#include "services/types/number_text.hpp"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <limits>
#include <set>

namespace pessoa::registry::protobuf {

namespace {

using field_type = pb::FieldDescriptor;

[[noreturn]] void refuse(const json_value& value, std::string_view expected) {
  constexpr std::string_view kinds[] = {"null", "a boolean", "a number", "a string", "an array", "an object"};
  throw bad_record{joined("expected ", expected, ", not ", kinds[static_cast<size_t>(value.is)],
                          value.text.empty() ? "" : " (" + in_quotes(value.text) + ")")};
}

void expect(const json_value& value, json_kind kind, std::string_view expected) {
  if (value.is != kind) refuse(value, expected);
}

void append_varint(std::string& data, uint64_t value) {
  for (; value >= 0x80; value >>= 7U)
    data += static_cast<char>(value | 0x80U);
  data += static_cast<char>(value);
}

void append_message_indexes(const pb::Descriptor& type, std::string& data) {
  std::vector<int> indexes;
  for (const auto* level = &type; level != nullptr; level = level->containing_type())
    indexes.push_back(level->index());
  if (indexes != std::vector{0}) indexes.push_back(static_cast<int>(indexes.size()));
  for (auto index = indexes.rbegin(); index != indexes.rend(); ++index)
    append_varint(data, zigzag(*index));
}

template <class Integer>
Integer to_integer(std::string_view text) {
  using limits = std::numeric_limits<Integer>;
  const auto value = parse_scaled(text, 0);
  if (!value || *value < limits::min() || *value > limits::max())
    throw bad_record{
        joined(in_quotes(text), " is no whole number from ", limits::min(), " to ", limits::max())};
  return static_cast<Integer>(*value);
}

uint64_t integer_bits(const field_type& field, std::string_view text) {
  if (field.type() == field_type::TYPE_SINT32) return zigzag(to_integer<int32_t>(text));
  if (field.type() == field_type::TYPE_SINT64) return zigzag(to_integer<int64_t>(text));
  switch (field.cpp_type()) {
  case field_type::CPPTYPE_UINT32:
    return to_integer<uint32_t>(text);
  case field_type::CPPTYPE_UINT64:
    return to_integer<uint64_t>(text);
  case field_type::CPPTYPE_INT64:
    return static_cast<uint64_t>(to_integer<int64_t>(text));
  default:
    return static_cast<uint64_t>(int64_t{to_integer<int32_t>(text)});
  }
}

template <class Real>
Real to_real(const json_value& value) {
  const auto& text = value.text;
  if (value.is != json_kind::string || (text != "NaN" && text != "Infinity" && text != "-Infinity"))
    expect(value, json_kind::number, "a number");
  Real number = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), number).ec == std::errc{}) return number;
  const auto tiny = std::strtod(text.c_str(), nullptr);
  if (std::abs(tiny) >= 1) throw bad_record{in_quotes(text) + " is too large for this field's type"};
  return static_cast<Real>(tiny);
}

// For all fields but strings, bytes and messages.
uint64_t to_bits(const field_type& field, const json_value& value) {
  switch (field.cpp_type()) {
  case field_type::CPPTYPE_DOUBLE:
    return std::bit_cast<uint64_t>(to_real<double>(value));
  case field_type::CPPTYPE_FLOAT:
    return std::bit_cast<uint32_t>(to_real<float>(value));
  case field_type::CPPTYPE_BOOL:
    expect(value, json_kind::boolean, "true or false");
    return value.text == "true" ? 1 : 0;
  case field_type::CPPTYPE_ENUM:
    if (value.is == json_kind::number) break;
    if (const auto* named = field.enum_type()->FindValueByName(value.text);
        named != nullptr && value.is == json_kind::string)
      return static_cast<uint64_t>(int64_t{named->number()});
    refuse(value, "a value of " + field.enum_type()->full_name());
  case field_type::CPPTYPE_INT64:
  case field_type::CPPTYPE_UINT64:
    if (value.is == json_kind::string) break;
    [[fallthrough]];
  default:
    expect(value, json_kind::number, "a whole number");
  }
  return integer_bits(field, value.text);
}

const field_type* find_field(const pb::Descriptor& type, const std::string& name) {
  if (const auto* field = type.FindFieldByName(name)) return field;
  for (int i = 0; i < type.field_count(); ++i)
    if (type.field(i)->json_name() == name) return type.field(i);
  return nullptr;
}

// As Protobuf's libraries do, it writes fields by number, and no default value unless the field has presence.
class encoder {
public:
  encoder(const plain_types& plain, std::string& data, record_checks checks)
      : plain_(plain), data_(data), checks_(checks) {}

  result<void> run(const pb::Descriptor& type, const json_value& value) {
    try {
      const auto size_max = data_.size() + output_bytes_max;
      append_message_indexes(type, data_);
      message(type, value);
      if (data_.size() > size_max)
        throw bad_record{joined("the data has more than ", output_bytes_max, " bytes")};
      return {};
    } catch (const bad_record& fault) {
      return path_.to_error(fault, checks_.faults);
    }
  }

private:
  struct member {
    const field_type* field;
    const json_value* value;
  };

  void tag(const field_type& field, wire_type wire) {
    append_varint(data_, static_cast<uint64_t>(field.number()) << 3U | static_cast<uint64_t>(wire));
  }
  size_t begin_sized(const field_type& field) {
    tag(field, wire_type::sized);
    return data_.size();
  }
  void end_sized(size_t begin) {
    std::string size;
    append_varint(size, data_.size() - begin);
    data_.insert(begin, size);
  }

  static bool omits_default(const field_type& field) {
    return !field.is_repeated() && !field.has_presence() && field.containing_type()->map_key() == nullptr;
  }

  void untagged_number(wire_type wire, uint64_t bits) {
    if (wire == wire_type::varint) return append_varint(data_, bits);
    for (unsigned shift = 0; shift < (wire == wire_type::fixed32 ? 32U : 64U); shift += 8)
      data_ += static_cast<char>(bits >> shift);
  }
  void number(const field_type& field, uint64_t bits) {
    if (bits == 0 && omits_default(field)) return;
    tag(field, wire_type_of(field));
    untagged_number(wire_type_of(field), bits);
  }
  void bytes(const field_type& field, std::string_view content) {
    if (content.empty() && omits_default(field)) return;
    tag(field, wire_type::sized);
    append_varint(data_, content.size());
    data_ += content;
  }

  void message(const pb::Descriptor& type, const json_value& value) {
    const auto kind = plain_.of(type);
    if (kind == plain_type::wrapper || kind == plain_type::collection)
      return any_field(*type.field(0), value);
    if (kind == plain_type::any_value) return any_value(type, value);
    if (value.is == json_kind::object) return object(type, value);
    const auto fields = value.is == json_kind::string || value.is == json_kind::number
                            ? parse_plain(kind, value.text)
                            : std::nullopt;
    if (!fields) refuse(value, describe(kind));
    if (checks_.time_units && kind == plain_type::timestamp && types::split_number(value.text))
      if (const auto checked = check_timestamp_unit(fields->numbers[0], 0, checks_.wording); !checked)
        throw bad_record{checked.error().message};
    for (int i = 0; i < type.field_count(); ++i) {
      if (type.field(i)->type() == field_type::TYPE_BYTES)
        bytes(*type.field(i), fields->bytes);
      else
        number(*type.field(i), static_cast<uint64_t>(fields->numbers.at(static_cast<size_t>(i))));
    }
  }

  void any_value(const pb::Descriptor& type, const json_value& value) {
    constexpr int field_numbers[] = {1, 4, 2, 3, 6, 5}; // by json_kind
    const auto& field = *type.FindFieldByNumber(field_numbers[static_cast<size_t>(value.is)]);
    value.is == json_kind::null ? number(field, 0) : single(field, value);
  }

  // Sorted by number, and without the nulls of fields that can be unset.
  std::vector<member> members_of(const pb::Descriptor& type, const json_value& value) {
    std::vector<member> members;
    members.reserve(value.children.size());
    for (const auto& child : value.children) {
      members.push_back({find_field(type, child.name), &child});
      if (members.back().field == nullptr)
        refuse_member(child.name,
                      type.full_name() + " has no such field" + suggest_name(child.name, field_names(type)));
      if (std::ssize(members) > type.field_count()) break; // one of them is repeated
    }
    std::sort(members.begin(), members.end(),
              [](const member& a, const member& b) { return a.field->number() < b.field->number(); });
    for (size_t i = 1; i < members.size(); ++i)
      if (members[i].field == members[i - 1].field)
        refuse_member(members[i].field->name(), "this member is repeated");
    std::erase_if(members,
                  [](const member& m) { return m.value->is == json_kind::null && is_nullable(*m.field); });
    return members;
  }

  [[noreturn]] void refuse_member(const std::string& name, std::string reason) {
    path_.enter(name);
    throw bad_record{std::move(reason)};
  }

  void check_required(const pb::Descriptor& type, const std::vector<member>& members) {
    if (type.file()->syntax() != pb::FileDescriptor::SYNTAX_PROTO2) return;
    for (int i = 0; i < type.field_count(); ++i) {
      const auto& field = *type.field(i);
      if (field.is_required()
          && !std::ranges::binary_search(members, field.number(), {},
                                         [](const member& m) { return m.field->number(); }))
        refuse_member(field.name(), "this required field is missing");
    }
  }

  void object(const pb::Descriptor& type, const json_value& value) {
    const auto members = members_of(type, value);
    check_required(type, members);
    std::vector<const field_type*> chosen(static_cast<size_t>(type.real_oneof_decl_count()));
    for (const auto& [field, content] : members) {
      path_.enter(content->name);
      if (const auto* oneof = field->real_containing_oneof())
        if (const auto* other = std::exchange(chosen[static_cast<size_t>(oneof->index())], field))
          throw bad_record{
              joined(other->name(), " is set too, and the oneof ", oneof->name(), " takes only one")};
      if (content->is == json_kind::null)
        throw bad_record{field->is_repeated()
                             ? "this field cannot be null: leave it out"
                             : "this field cannot be null: leave it out, or declare it as optional"};
      any_field(*field, *content);
      path_.leave();
    }
  }

  void any_field(const field_type& field, const json_value& value) {
    if (!field.is_repeated())
      single(field, value);
    else if (field.is_map())
      map(field, value);
    else
      array(field, value);
  }

  void array(const field_type& field, const json_value& value) {
    expect(value, json_kind::array, "an array");
    const bool is_packed = field.is_packed() && !value.children.empty() && placeholder_name(field) == nullptr;
    const auto begin = is_packed ? begin_sized(field) : 0;
    size_t index = 0;
    for (const auto& item : value.children) {
      path_.enter(index++);
      is_packed ? untagged_number(wire_type_of(field), to_bits(field, item)) : single(field, item);
      path_.leave();
    }
    if (is_packed) end_sized(begin);
  }

  void map(const field_type& field, const json_value& value) {
    expect(value, json_kind::object, "an object");
    const auto& key_field = *field.message_type()->field(0);
    const auto key_kind = key_field.type() == field_type::TYPE_STRING ? json_kind::string : json_kind::number;
    std::set<std::string> keys;
    for (const auto& entry : value.children) {
      path_.enter(entry.name);
      const bool is_boolean =
          key_field.type() == field_type::TYPE_BOOL && (entry.name == "true" || entry.name == "false");
      const auto begin = begin_sized(field);
      single(key_field, {.is = is_boolean ? json_kind::boolean : key_kind, .text = entry.name});
      if (!keys.insert(data_.substr(begin)).second) throw bad_record{"this key is repeated"};
      single(*field.message_type()->field(1), entry);
      end_sized(begin);
      path_.leave();
    }
  }

  void single(const field_type& field, const json_value& value) {
    const bool is_placeholder = placeholder_name(field) != nullptr;
    if (is_placeholder && (value.is == json_kind::number || field.enum_type() != nullptr)) {
      tag(field, wire_type::varint);
      append_varint(data_, integer_bits(field, value.text));
    } else if (is_placeholder || field.type() == field_type::TYPE_BYTES) {
      const auto content = value.is == json_kind::string ? parse_base64(value.text) : std::nullopt;
      if (!content) refuse(value, "bytes in base64");
      bytes(field, *content);
    } else if (field.type() == field_type::TYPE_STRING) {
      expect(value, json_kind::string, "a string");
      bytes(field, value.text);
    } else if (field.type() == field_type::TYPE_GROUP) {
      tag(field, wire_type::group);
      message(*field.message_type(), value);
      tag(field, wire_type::group_end);
    } else if (field.type() == field_type::TYPE_MESSAGE) {
      const auto begin = begin_sized(field);
      message(*field.message_type(), value);
      end_sized(begin);
    } else {
      number(field, to_bits(field, value));
    }
  }

  const plain_types& plain_;
  std::string& data_;
  record_checks checks_;
  value_path path_;
};

} // namespace

result<void> encode_record(const pb::Descriptor& type, const plain_types& plain, std::string_view json,
                           std::string& data, record_checks checks) {
  PESSOA_TRY(const auto value, parse_json_value(json));
  return encoder{plain, data, checks}.run(type, value);
}

std::vector<std::string> field_names(const pb::Descriptor& type) {
  std::vector<std::string> names;
  for (int i = 0; i < type.field_count(); ++i) {
    names.push_back(type.field(i)->name());
    if (type.field(i)->json_name() != names.back()) names.push_back(type.field(i)->json_name());
  }
  return names;
}

} // namespace pessoa::registry::protobuf
