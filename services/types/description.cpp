#include "services/types/description.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <tuple>

namespace pessoa::types {

namespace {

using description_json = nlohmann::ordered_json;

constexpr std::array<std::string_view, static_cast<size_t>(data_kind::other) + 1> data_kind_names{
    "json", "boolean",   "integer",  "decimal", "float", "text", "bytes",  "uuid", "date",
    "time", "timestamp", "interval", "enum",    "list",  "map",  "record", "other"};
constexpr int description_depth_max = 200; // of the JSON; a nested record takes two levels
constexpr int32_t described_digits_max = 1000, described_fraction_max = 9, described_length_max = 10'485'760;
constexpr int64_t described_shift_max = int64_t{1} << 48U;

bool has_elements(data_kind kind) { return kind == data_kind::list || kind == data_kind::map; }
bool has_bits(data_kind kind) { return kind == data_kind::integer || kind == data_kind::floating; }

// -- writing ---

description_json json_of_columns(const std::vector<described_column>& columns, bool with_defaults);

description_json json_of_column(const described_column& column, bool is_named, bool with_defaults) {
  const auto& type = column.type;
  auto out = description_json::object();
  if (is_named) out["name"] = column.name;
  out["type"] = name_of(type.kind);
  if (has_bits(type.kind)) out["bits"] = type.bits;
  if (type.precision) out["precision"] = *type.precision;
  if (type.scale) out["scale"] = *type.scale;
  if (type.length) out["length"] = *type.length;
  if (type.is_padded) out["padded"] = true;
  if (type.kind == data_kind::timestamp) out["zone"] = type.has_zone;
  if (type.is_hex) out["hex"] = true;
  if (!type.name.empty() && type.kind != data_kind::json) out["type_name"] = type.name;
  if (type.kind == data_kind::enumeration) out["labels"] = type.labels;
  if (type.kind == data_kind::record) out["columns"] = json_of_columns(type.parts, with_defaults);
  if (has_elements(type.kind) && !type.parts.empty())
    out["elements"] = json_of_column(type.parts.front(), false, with_defaults);
  if (!column.is_nullable) out["nullable"] = false;
  if (with_defaults && column.default_json)
    if (auto value = json_io::try_parse<description_json>(*column.default_json); !value.is_discarded())
      out["default"] = std::move(value);
  return out;
}

description_json json_of_columns(const std::vector<described_column>& columns, bool with_defaults) {
  auto out = description_json::array();
  for (const auto& column : columns)
    out.push_back(json_of_column(column, true, with_defaults));
  return out;
}

// -- reading ---

struct description_fault {
  std::string text;
};

// The members of one JSON object. Each function throws description_fault for a member of another type.
class description_object {
public:
  description_object(const description_json& value, std::string place)
      : value_(value), place_(std::move(place)) {
    if (!value.is_object()) refuse("is no object");
  }

  [[noreturn]] void refuse(const std::string& why) const { throw description_fault{place_ + " " + why}; }
  [[nodiscard]] const std::string& place() const { return place_; }

  [[nodiscard]] const description_json* member(const char* name) const {
    const auto found = value_.find(name);
    return found == value_.end() || found->is_null() ? nullptr : &*found;
  }
  [[nodiscard]] std::optional<std::string> text(const char* name) const {
    const auto* found = member(name);
    return found == nullptr ? std::nullopt : std::optional{text_of(*found, name)};
  }
  [[nodiscard]] std::string required_text(const char* name) const {
    if (member(name) == nullptr) refuse(joined("has no \"", name, '"'));
    return *text(name);
  }
  [[nodiscard]] std::string text_of(const description_json& value, const char* name) const {
    if (!value.is_string() || value.get_ref<const std::string&>().find('\0') != std::string::npos)
      refuse(joined("needs text without NUL in \"", name, '"'));
    return value.get<std::string>();
  }
  [[nodiscard]] bool flag(const char* name, bool otherwise) const {
    const auto* found = member(name);
    if (found != nullptr && !found->is_boolean()) refuse(joined("needs true or false in \"", name, '"'));
    return found == nullptr ? otherwise : found->get<bool>();
  }
  template <class Integer>
  [[nodiscard]] std::optional<Integer> number(const char* name, Integer least, Integer most) const {
    const auto* found = member(name);
    if (found == nullptr) return std::nullopt;
    if (!found->is_number_integer() || found->get<double>() < static_cast<double>(least)
        || found->get<double>() > static_cast<double>(most))
      refuse(joined("needs an integer from ", least, " to ", most, " in \"", name, '"'));
    return found->get<Integer>();
  }
  [[nodiscard]] const description_json& list(const char* name) const {
    const auto* found = member(name);
    if (found == nullptr || !found->is_array()) refuse(joined("needs a list in \"", name, '"'));
    return *found;
  }

private:
  const description_json& value_;
  std::string place_;
};

std::vector<described_column> read_described_columns(const description_object& in);
described_column read_described_column(const description_object& in, std::string name);

std::vector<std::string> read_enum_labels(const description_object& in) {
  std::vector<std::string> out;
  for (const auto& label : in.list("labels"))
    out.push_back(in.text_of(label, "labels"));
  if (std::set(out.begin(), out.end()).size() != out.size()) in.refuse("has a label twice");
  return out;
}

data_type read_data_type(const description_object& in) {
  data_type out;
  const auto* const known = std::ranges::find(data_kind_names, in.required_text("type"));
  if (known == data_kind_names.end()) return out;
  out.kind = static_cast<data_kind>(known - data_kind_names.begin());
  switch (out.kind) {
  case data_kind::integer:
  case data_kind::floating:
    out.bits = in.number("bits", 16, 64).value_or(64);
    if (out.bits != 64 && out.bits != 32 && (out.bits != 16 || out.kind == data_kind::floating))
      in.refuse(joined("cannot have ", out.bits, " bits"));
    break;
  case data_kind::decimal:
    out.precision = in.number("precision", 1, described_digits_max);
    out.scale = in.number("scale", -described_digits_max, described_digits_max);
    break;
  case data_kind::text:
    out.length = in.number("length", 1, described_length_max);
    out.is_padded = in.flag("padded", false);
    break;
  case data_kind::bytes:
    out.is_hex = in.flag("hex", false);
    break;
  case data_kind::timestamp:
    out.has_zone = in.flag("zone", true);
    [[fallthrough]];
  case data_kind::time:
    out.precision = in.number("precision", 0, described_fraction_max);
    break;
  case data_kind::enumeration:
    out.labels = read_enum_labels(in);
    [[fallthrough]];
  case data_kind::other:
    out.name = in.text("type_name").value_or("");
    break;
  case data_kind::list:
  case data_kind::map: {
    if (out.kind == data_kind::list) out.name = in.text("type_name").value_or("");
    const auto* elements = in.member("elements");
    out.parts.push_back(elements == nullptr ? described_column{}
                                            : read_described_column({*elements, in.place()}, ""));
    break;
  }
  case data_kind::record:
    out.parts = read_described_columns(in);
    break;
  default:
    break;
  }
  return out;
}

described_column read_described_column(const description_object& in, std::string name) {
  return {std::move(name), read_data_type(in), in.flag("nullable", true)};
}

std::vector<described_column> read_described_columns(const description_object& in) {
  std::vector<described_column> out;
  std::set<std::string> names;
  for (const auto& column : in.list("columns")) {
    auto name = description_object{column, joined("column ", out.size() + 1)}.required_text("name");
    const description_object named{column, "column " + pessoa::quoted(name)};
    if (!names.insert(name).second) named.refuse("is there twice");
    out.push_back(read_described_column(named, std::move(name)));
  }
  return out;
}

std::vector<key_member> read_key_members(const description_object& in, const record_description& described) {
  std::vector<key_member> out;
  for (const auto& entry : in.list("key")) {
    const description_object member{entry, joined("member ", out.size() + 1, " of the key")};
    key_member read{member.required_text("name"), member.text("column").value_or(""),
                    member.number("column_later_ms", int64_t{0}, described_shift_max).value_or(0)};
    if (!read.column.empty() && described.find(read.column) == nullptr)
      member.refuse("names no column, but " + pessoa::quoted(read.column));
    if (std::ranges::count(out, read.name, &key_member::name) > 0) member.refuse("is there twice");
    out.push_back(std::move(read));
  }
  return out;
}

std::string modifiers_of(const data_type& type) {
  if (type.precision && type.scale) return joined('(', *type.precision, ',', *type.scale, ')');
  if (const auto one = type.precision ? type.precision : type.length) return joined('(', *one, ')');
  return type.scale ? joined(" with scale ", *type.scale) : "";
}

} // namespace

std::string_view name_of(data_kind kind) { return data_kind_names.at(static_cast<size_t>(kind)); }

bool operator==(const data_type& left, const data_type& right) {
  const auto fields = [](const data_type& of) {
    return std::tie(of.kind, of.bits, of.precision, of.scale, of.length, of.is_padded, of.has_zone, of.is_hex,
                    of.name, of.labels, of.parts);
  };
  return fields(left) == fields(right);
}

const described_column* record_description::find(std::string_view name) const {
  const auto found = std::ranges::find(columns, name, &described_column::name);
  return found == columns.end() ? nullptr : &*found;
}

std::string to_string(const data_type& type) {
  const std::string name{name_of(type.kind)};
  if (has_bits(type.kind)) return joined(name, '(', type.bits, ')');
  if (has_elements(type.kind))
    return name + " of " + to_string(type.parts.empty() ? data_type{} : type.parts.front().type);
  if (type.kind == data_kind::other && !type.name.empty()) return name + " (" + type.name + ")";
  std::string inner;
  for (const auto& label : type.labels)
    inner += (inner.empty() ? "" : ", ") + label;
  for (const auto& field : type.parts)
    inner += (inner.empty() ? "" : ", ") + field.name + " " + to_string(field.type);
  if (!inner.empty()) return name + "(" + inner + ")";
  return (type.is_padded ? "padded " : "") + name + modifiers_of(type) + (type.has_zone ? " with zone" : "");
}

std::string encode_description(const record_description& description, bool with_defaults) {
  auto out = description_json::object();
  out["columns"] = json_of_columns(description.columns, with_defaults);
  if (description.key) {
    auto& key = out["key"] = description_json::array();
    for (const auto& [name, column, later_ms] : *description.key) {
      auto member = description_json::object();
      member["name"] = name;
      if (!column.empty()) member["column"] = column;
      if (later_ms != 0) member["column_later_ms"] = later_ms;
      key.push_back(std::move(member));
    }
  }
  if (description.is_open) out["open"] = true;
  if (description.has_envelope) out["envelope"] = debezium_envelope;
  return json_io::print(out, {.replaces_invalid_utf8 = true});
}

result<record_description> decode_description(std::string_view json) {
  try {
    const auto parsed = json_io::try_parse<description_json>(
        json, [](int depth, description_json::parse_event_t /*event*/, description_json& /*value*/) {
          if (depth > description_depth_max) throw description_fault{"it is nested too deeply"};
          return true;
        });
    if (parsed.is_discarded()) throw description_fault{"it is not JSON"};
    const description_object in{parsed, "it"};
    record_description out{read_described_columns(in), {}, in.flag("open", false)};
    const auto envelope = in.text("envelope");
    if (envelope && envelope != debezium_envelope)
      in.refuse(joined("has the envelope ", pessoa::quoted(*envelope), ", and the only one is ",
                       debezium_envelope));
    out.has_envelope = envelope.has_value();
    if (in.member("key") != nullptr) out.key = read_key_members(in, out);
    return out;
  } catch (const description_fault& fault) {
    return error{ec::invalid_argument, "the description is invalid: " + fault.text};
  }
}

} // namespace pessoa::types
