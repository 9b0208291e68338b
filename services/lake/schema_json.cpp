#include "services/lake/schema_json.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"

#include <algorithm>
#include <array>
#include <cstdio>

namespace pessoa::lake {

namespace {

constexpr std::array<std::string_view, 15> type_names{
    "boolean", "int",  "long",   "float",   "double", "date", "timestamp", "timestamptz",
    "string",  "uuid", "binary", "decimal", "struct", "list", "map"};
constexpr const char* json_doc = "JSON text";

json type_to_json(const field& of) {
  if (of.kind == type_kind::record) return schema_to_json(of.parts);
  if (!of.is_nested()) return type_name(of);
  json out{{"type", type_name(of)}};
  for (const auto& part : of.parts) {
    out[part.name] = type_to_json(part);
    out[part.name + "-id"] = part.id;
    if (part.name != "key") out[part.name + "-required"] = part.is_required;
  }
  return out;
}

result<void> read_type(const json& type, field& into) {
  const auto name = (type.is_object() ? type.at("type") : type).get<std::string>();
  const auto known = std::ranges::find(type_names, name.substr(0, name.find('(')));
  into.kind = static_cast<type_kind>(known - type_names.begin());
  if (known == type_names.end()
      || (into.kind == type_kind::decimal
          && (std::sscanf(name.c_str(), "decimal(%2d, %2d)", &into.precision, &into.scale) != 2
              || into.precision > 38)))
    return connect::blocked(
        joined("column ", into.name, " has the type ", name, ", which the sink cannot write"),
        "drop that column from the table");
  if (into.kind == type_kind::record) {
    PESSOA_TRY(into.parts, schema_from_json(type));
  } else if (into.is_nested()) {
    for (const auto& part :
         into.kind == type_kind::list ? connect::notes{"element"} : connect::notes{"key", "value"}) {
      auto& added = into.parts.emplace_back(field{
          .name = part, .id = type.at(part + "-id"), .is_required = type.value(part + "-required", true)});
      PESSOA_CHECK(read_type(type.at(part), added));
    }
  }
  return {};
}

} // namespace

std::string type_name(const field& of) {
  const std::string name{type_names.at(static_cast<size_t>(of.kind))};
  return of.kind == type_kind::decimal ? joined(name, '(', of.precision, ',', of.scale, ')') : name;
}

json schema_to_json(const fields& columns) {
  auto list = json::array();
  for (const auto& each : columns) {
    list.push_back(
        {{"id", each.id}, {"name", each.name}, {"required", each.is_required}, {"type", type_to_json(each)}});
    if (each.is_json || !each.comment.empty()) list.back()["doc"] = each.is_json ? json_doc : each.comment;
  }
  return {{"type", "struct"}, {"fields", std::move(list)}};
}

result<fields> schema_from_json(const json& schema) {
  fields out;
  for (const auto& each : schema.at("fields")) {
    auto& added = out.emplace_back(
        field{.name = each.at("name"), .id = each.at("id"), .is_required = each.at("required")});
    PESSOA_CHECK(read_type(each.at("type"), added));
    if (!each.contains("doc") || !each.at("doc").is_string()) continue;
    added.is_json = added.kind == type_kind::string && each.at("doc") == json_doc;
    if (!added.is_json) added.comment = each.at("doc");
  }
  return out;
}

void assign_ids(fields& all, int32_t& last_id) {
  for (auto& each : all)
    if (each.id == 0) each.id = ++last_id;
  for (auto& each : all)
    assign_ids(each.parts, last_id);
}

} // namespace pessoa::lake
