#include "services/registry/json_schema/keywords.hpp"

#include <algorithm>
#include <array>

namespace pessoa::registry::json_schema {

namespace {

using kind = json_value::kind;

constexpr std::array<std::pair<std::string_view, type_set>, 7> named_types{{{"null", null_type},
                                                                            {"boolean", boolean_type},
                                                                            {"number", number_type},
                                                                            {"integer", integer_type},
                                                                            {"string", string_type},
                                                                            {"array", array_type},
                                                                            {"object", object_type}}};

struct shape {
  std::string_view description;
  bool (*fits)(const json_value&);
};

bool is_string(const json_value& v) { return v.is == kind::string; }
bool is_schema(const json_value& v) { return v.is == kind::object || v.is == kind::boolean; }
bool has_only(const json_value& v, kind container, bool (*fits)(const json_value&)) {
  return v.is == container && std::ranges::all_of(v.parts, fits);
}
bool is_names(const json_value& v) { return has_only(v, kind::array, is_string); }
bool is_dependency(const json_value& v) { return is_schema(v) || is_names(v); }
bool is_count(const json_value& v) { return type_of(v) == integer_type && number_of(v).sign() >= 0; }

using value = const json_value&;
constexpr shape a_string{"a string", is_string};
constexpr shape a_boolean{"true or false", [](value v) { return v.is == kind::boolean; }};
constexpr shape a_number{"a number", [](value v) { return v.is == kind::number; }};
constexpr shape a_limit{"a number", [](value v) { return v.is == kind::number || v.is == kind::boolean; }};
constexpr shape a_factor{"a number above 0",
                         [](value v) { return v.is == kind::number && number_of(v).sign() > 0; }};
constexpr shape a_count{"an integer that is not negative", is_count};
constexpr shape an_array{"an array", [](value v) { return v.is == kind::array; }};
constexpr shape names{"an array of strings", is_names};
constexpr shape a_type{"null, boolean, integer, number, string, array or object, or an array of these names",
                       [](value v) { return types_named(v) != 0; }};
constexpr shape a_schema{"a schema: an object, true or false", is_schema};
constexpr shape schemas{"an array of one or more schemas",
                        [](value v) { return has_only(v, kind::array, is_schema) && !v.parts.empty(); }};
constexpr shape item_schemas{"a schema or an array of schemas",
                             [](value v) { return is_schema(v) || has_only(v, kind::array, is_schema); }};
constexpr shape named_schemas{"an object of schemas",
                              [](value v) { return has_only(v, kind::object, is_schema); }};
constexpr shape named_names{"an object of arrays of strings",
                            [](value v) { return has_only(v, kind::object, is_names); }};
constexpr shape dependencies{"an object of schemas or arrays of strings",
                             [](value v) { return has_only(v, kind::object, is_dependency); }};

struct keyword_rule {
  std::string_view name;
  shape takes;
  type_set constrains = all_types;
  draft since = draft::v4; // validators of draft 4 commonly know the keywords of draft 7 too
};

constexpr auto keyword_rules = std::to_array<keyword_rule>({
    {"$anchor", a_string},
    {"$comment", a_string},
    {"$defs", named_schemas},
    {"$dynamicAnchor", a_string, all_types, draft::v2020},
    {"$dynamicRef", a_string, all_types, draft::v2020},
    {"$id", a_string},
    {"$recursiveAnchor", a_boolean, all_types, draft::v2019},
    {"$recursiveRef", a_string, all_types, draft::v2019},
    {"$ref", a_string},
    {"$schema", a_string},
    {"additionalItems", a_schema, array_type},
    {"additionalProperties", a_schema, object_type},
    {"allOf", schemas},
    {"anyOf", schemas},
    {"contains", a_schema, array_type},
    {"contentEncoding", a_string, string_type},
    {"contentMediaType", a_string, string_type},
    {"contentSchema", a_schema, string_type, draft::v2019},
    {"definitions", named_schemas},
    {"dependencies", dependencies, object_type},
    {"dependentRequired", named_names, object_type, draft::v2019},
    {"dependentSchemas", named_schemas, object_type, draft::v2019},
    {"deprecated", a_boolean, all_types, draft::v2019},
    {"description", a_string},
    {"else", a_schema},
    {"enum", an_array},
    {"exclusiveMaximum", a_limit, number_type},
    {"exclusiveMinimum", a_limit, number_type},
    {"format", a_string, string_type | number_type},
    {"if", a_schema},
    {"items", item_schemas, array_type},
    {"maxContains", a_count, array_type, draft::v2019},
    {"maxItems", a_count, array_type},
    {"maxLength", a_count, string_type},
    {"maxProperties", a_count, object_type},
    {"maximum", a_number, number_type},
    {"minContains", a_count, array_type, draft::v2019},
    {"minItems", a_count, array_type},
    {"minLength", a_count, string_type},
    {"minProperties", a_count, object_type},
    {"minimum", a_number, number_type},
    {"multipleOf", a_factor, number_type},
    {"not", a_schema},
    {"oneOf", schemas},
    {"pattern", a_string, string_type},
    {"patternProperties", named_schemas, object_type},
    {"prefixItems", schemas, array_type, draft::v2020},
    {"properties", named_schemas, object_type},
    {"propertyNames", a_schema, object_type},
    {"readOnly", a_boolean},
    {"required", names, object_type},
    {"then", a_schema},
    {"title", a_string},
    {"type", a_type},
    {"unevaluatedItems", a_schema, array_type, draft::v2019},
    {"unevaluatedProperties", a_schema, object_type, draft::v2019},
    {"uniqueItems", a_boolean, array_type},
    {"writeOnly", a_boolean},
});
static_assert(std::ranges::is_sorted(keyword_rules, {}, &keyword_rule::name));

const keyword_rule* rule_of(std::string_view keyword) {
  const auto* found = std::ranges::lower_bound(keyword_rules, keyword, {}, &keyword_rule::name);
  return found != keyword_rules.end() && found->name == keyword ? found : nullptr;
}

} // namespace

draft draft_named(std::string_view uri) {
  const auto has = [&](std::string_view part) { return uri.find(part) != std::string_view::npos; };
  if (has("/draft-04/")) return draft::v4;
  if (has("/draft-06/") || has("/draft-07/")) return draft::v7;
  if (has("/2019-09/")) return draft::v2019;
  return has("/2020-12/") ? draft::v2020 : draft::unnamed;
}

const json_value* find_keyword(const json_value& schema, std::string_view keyword, draft version) {
  const auto* found = schema.find(keyword);
  const auto* rule = found ? rule_of(keyword) : nullptr;
  return rule && version < rule->since ? nullptr : found;
}

std::string wrong_keyword(const json_value& schema, draft version) {
  for (const auto& member : schema.parts)
    if (const auto* rule = rule_of(member.name); rule && version >= rule->since && !rule->takes.fits(member))
      return member.name + " must be " + std::string{rule->takes.description};
  return {};
}

type_set types_under(std::string_view keyword) {
  const auto* rule = rule_of(keyword);
  return rule ? rule->constrains : all_types;
}

type_set types_named(const json_value& type) {
  if (type.is == kind::string) {
    const auto* found =
        std::ranges::find_if(named_types, [&](const auto& known) { return known.first == type.text; });
    return found == named_types.end() ? 0 : found->second;
  }
  if (!is_names(type)) return 0;
  type_set types = 0;
  for (const auto& name : type.parts) {
    if (types_named(name) == 0) return 0;
    types |= types_named(name);
  }
  return types;
}

std::string type_names(type_set types) {
  if ((types & fraction_type) != 0) types |= number_type;
  std::string text;
  for (const auto& [name, type] : named_types) {
    if ((types & type) != type) continue;
    text.append(text.empty() ? "" : ", ").append(name);
    types &= ~type;
  }
  return text;
}

type_set type_of(const json_value& v) {
  switch (v.is) {
  case kind::null:
    return null_type;
  case kind::boolean:
    return boolean_type;
  case kind::number:
    return number_of(v).is_integer() ? integer_type : fraction_type;
  case kind::string:
    return string_type;
  case kind::array:
    return array_type;
  case kind::object:
    break;
  }
  return object_type;
}

exact_number number_of(const json_value& v) { return exact_number::parse(v.text).value_or(exact_number{}); }

} // namespace pessoa::registry::json_schema
