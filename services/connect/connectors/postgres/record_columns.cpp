#include "services/connect/connectors/postgres/record_columns.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

using types::data_kind;

// The ids of built-in types are the same on every server.
enum class type_id : uint32_t {
  boolean = 16,
  bytea = 17,
  int8 = 20,
  int2 = 21,
  int4 = 23,
  text = 25,
  oid = 26,
  json = 114,
  float4 = 700,
  float8 = 701,
  bpchar = 1042,
  varchar = 1043,
  date = 1082,
  time = 1083,
  timestamp = 1114,
  timestamptz = 1184,
  interval = 1186,
  numeric = 1700,
  uuid = 2950,
  jsonb = 3802
};

// The modifier of a string or a numeric includes the size of a value's header.
std::optional<int32_t> modifier_without_header(const column_facts& of) {
  constexpr int32_t header_bytes = 4;
  return of.modifier >= header_bytes ? std::optional{of.modifier - header_bytes} : std::nullopt;
}

// The precision is in the upper half of the modifier, and the scale is a signed number in its lowest 11 bits.
types::data_type numeric_type_of(const column_facts& of) {
  const auto modifier = modifier_without_header(of);
  if (!modifier) return {data_kind::decimal};
  const auto packed = static_cast<uint32_t>(*modifier);
  return {.kind = data_kind::decimal,
          .precision = static_cast<int32_t>(packed >> 16U),
          .scale = static_cast<int32_t>((packed & 0x7ffU) ^ 0x400U) - 0x400};
}

types::data_type record_type_of(const column_facts& of) {
  if (of.is_enum) return {.kind = data_kind::enumeration, .name = of.type_name, .labels = of.labels};
  const auto id = static_cast<type_id>(of.type);
  const auto fraction = of.modifier >= 0 ? std::optional{of.modifier} : std::nullopt;
  switch (id) {
  case type_id::boolean:
    return {data_kind::boolean};
  case type_id::int2:
    return {data_kind::integer, 16};
  case type_id::int4:
    return {data_kind::integer, 32};
  case type_id::int8:
  case type_id::oid:
    return {data_kind::integer, 64};
  case type_id::float4:
    return {data_kind::floating, 32};
  case type_id::float8:
    return {data_kind::floating, 64};
  case type_id::numeric:
    return numeric_type_of(of);
  case type_id::text:
  case type_id::varchar:
  case type_id::bpchar:
    return {
        .kind = data_kind::text, .length = modifier_without_header(of), .is_padded = id == type_id::bpchar};
  case type_id::bytea:
    return {.kind = data_kind::bytes, .is_hex = true};
  case type_id::uuid:
    return {data_kind::uuid};
  case type_id::date:
    return {data_kind::date};
  case type_id::time:
    return {.kind = data_kind::time, .precision = fraction};
  case type_id::timestamp:
  case type_id::timestamptz:
    return {.kind = data_kind::timestamp, .precision = fraction, .has_zone = id == type_id::timestamptz};
  case type_id::interval:
    return {data_kind::interval};
  case type_id::json:
  case type_id::jsonb:
    return {data_kind::json};
  }
  return {.kind = data_kind::other, .name = of.type_name};
}

// Its name tells readers that it has PostgreSQL's subscripts.
types::data_type list_type_of(const column_facts& of) {
  return {.kind = data_kind::list,
          .name = of.type_name,
          .parts = {{"", record_type_of({.type = list_element_of(of.type), .modifier = of.modifier})}}};
}

} // namespace

types::record_description describe_records(const captured_table& table, bool with_key) {
  types::record_description out;
  for (const auto& column : table.columns) {
    const bool is_in_key = std::ranges::count(table.shape.key, column.name) > 0;
    const bool is_list =
        table.has_lists && !table.forms.values && !is_in_key && list_element_of(column.type) != 0;
    auto type = is_list ? list_type_of(column) : record_type_of(column);
    type.is_hex = type.is_hex && !table.forms.values;
    const bool is_filled = table.never_null.contains(column.name) || is_in_key;
    // NOT NULL allows JSON's null.
    const bool is_nullable = !is_filled || type.kind == data_kind::json;
    out.columns.push_back({column.name, std::move(type), is_nullable});
  }
  if (!with_key) return out;
  auto& key = out.key.emplace();
  for (const auto& name : table.shape.key)
    key.push_back({name, name});
  return out;
}

} // namespace pessoa::connect
