#include "tools/console/registry/arguments.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"
#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"
#include "services/program/values.hpp"
#include "services/registry/formats/json_text.hpp"

namespace pessoa::console::rest {

namespace {

// The schema itself is a string, so a body has little structure.
constexpr int body_depth_max = 16;
constexpr size_t body_values_max = 4096;

std::string parameter(const request& from, const std::string& name) {
  const auto found = from.query.find(name);
  return found == from.query.end() ? "" : found->second;
}

outcome<int64_t> number_parameter(const request& from, const std::string& name, int64_t min) {
  const auto text = parameter(from, name);
  if (text.empty()) return min;
  const auto number = program::parse_integer(text, min, INT32_MAX, "a value of " + name);
  if (!number) return http_refusal(400, number.error().message);
  return *number;
}

size_t commas_outside_strings(std::string_view text) {
  size_t count = 0;
  bool in_string = false;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\\')
      ++i;
    else if (text[i] == '"')
      in_string = !in_string;
    else if (text[i] == ',' && !in_string)
      ++count;
  }
  return count;
}

outcome<program::json> object_in(const request& from) {
  if (from.body.empty()) return http_refusal(422, "the request has no body; send a JSON object");
  if (registry::is_nested_deeper(from.body, body_depth_max)
      || commas_outside_strings(from.body) >= body_values_max)
    return http_refusal(400, joined("the body has more than ", body_depth_max, " levels or ", body_values_max,
                                    " values; send the schema as a string"));
  auto body = json_io::try_parse<program::json>(from.body);
  if (!body.is_object()) return http_refusal(400, "the body is not a JSON object in UTF-8");
  return body;
}

// Null if it is missing, or `object` is none.
const program::json& member(const program::json& object, const char* name) {
  static const program::json missing;
  const auto found = object.find(name);
  return found == object.end() ? missing : *found;
}

bool is_blank(const program::json& value) {
  return value.empty() || value == false || value == std::string{};
}

// Clients send {"tags":{},"properties":null} for no metadata.
bool says_nothing(const program::json& value) {
  return value.is_object() ? std::all_of(value.begin(), value.end(), is_blank) : is_blank(value);
}

refusal unsupported(std::string_view name) {
  return {refusal_code::unsupported_rules, joined("this registry does not support ", name, "; leave it out")};
}

outcome<> refuse_members(const program::json& body, std::initializer_list<const char*> names) {
  for (const auto* name : names)
    if (!says_nothing(member(body, name))) return unsupported(name);
  return {};
}

// Confluent's clients send 0 or -1 for none, and its server also takes digits in a string.
outcome<std::optional<int32_t>> positive_number(const program::json& value, refusal_code code,
                                                std::string_view what) {
  if (value.is_null()) return std::optional<int32_t>{};
  const auto number = program::parse_integer(
      value.is_string() ? value.get<std::string>() : program::print(value), -1, INT32_MAX, what);
  if (!number) return refusal{code, number.error().message};
  return *number > 0 ? std::optional{static_cast<int32_t>(*number)} : std::nullopt;
}

outcome<registry::reference> reference_in(const program::json& entry) {
  const auto &name = member(entry, "name"), &subject = member(entry, "subject");
  const auto& version = member(entry, "version");
  PESSOA_TRY(const auto number, positive_number(version, refusal_code::invalid_schema, "a version"));
  if (!name.is_string() || !subject.is_string() || (!number && version != registry::latest_version))
    return refusal{refusal_code::invalid_schema,
                   "each reference needs a name, a subject and a version, which is -1 for the latest"};
  PESSOA_TRY(auto plain_subject, subject_in(subject.get<std::string>()));
  return registry::reference{name.get<std::string>(), std::move(plain_subject),
                             number.value_or(registry::latest_version)};
}

outcome<registry::schema_text> schema_in(const program::json& body) {
  registry::schema_text schema;
  if (const auto& type = member(body, "schemaType"); !type.is_null() && type != std::string{}) {
    const auto format =
        type.is_string() ? registry::parse_schema_format(type.get<std::string>()) : std::nullopt;
    if (!format) return refusal{refusal_code::invalid_schema, "schemaType must be AVRO, PROTOBUF or JSON"};
    schema.format = *format;
  }
  const auto& text = member(body, "schema");
  if (!text.is_string() || is_blank(text))
    return refusal{refusal_code::invalid_schema, "the field schema must be a string with the schema's text"};
  schema.text = text.get<std::string>();
  const auto& references = member(body, "references");
  if (!references.is_null() && !references.is_array())
    return refusal{refusal_code::invalid_schema, "references must be an array"};
  for (const auto& entry : references) {
    PESSOA_TRY(schema.references.emplace_back(), reference_in(entry));
  }
  return schema;
}

} // namespace

refusal http_refusal(int status, std::string message) {
  return {static_cast<refusal_code>(status), std::move(message)};
}

outcome<std::string> unqualified(std::string_view subject) {
  const auto name = subject.substr(subject.starts_with(":.:") ? 3 : 0);
  if (name.starts_with(":.") || name.starts_with(":*:"))
    return refusal{refusal_code::invalid_subject,
                   pessoa::quoted(subject) + " names a context, and this registry has only the default one"};
  return std::string{name};
}

outcome<std::string> subject_in(std::string_view text) {
  PESSOA_TRY(auto subject, unqualified(text));
  if (subject.empty()) return refusal{refusal_code::invalid_subject, "the subject's name is empty"};
  return subject;
}

outcome<int32_t> version_in(std::string_view text) {
  if (lower_case(text) == "latest" || text == "-1") return registry::latest_version;
  if (const auto number = program::parse_integer(text, 1, INT32_MAX, "a version"))
    return static_cast<int32_t>(*number);
  return refusal{refusal_code::invalid_version,
                 pessoa::quoted(text) + " is not a version; use a number from 1 to 2147483647, or latest"};
}

outcome<> refuse_unsupported_parameters(const request& from) {
  for (const auto* name : {"findTags", "ruleType", "resourceType", "associationType", "lifecycle"})
    if (!parameter(from, name).empty()) return unsupported(name);
  PESSOA_TRY(const bool recursive, flag(from, "recursive"));
  if (recursive) return unsupported("recursive");
  return {};
}

outcome<bool> flag(const request& from, const std::string& name) {
  const auto text = lower_case(parameter(from, name));
  if (!text.empty() && text != "true" && text != "false")
    return http_refusal(400, name + " must be true or false");
  return text == "true";
}

outcome<std::string> subject_prefix(const request& from) {
  const auto prefix = parameter(from, "subjectPrefix");
  return unqualified(std::string_view{prefix}.substr(prefix.starts_with(":*:") ? 3 : 0)); // all contexts
}

outcome<deleted_entries> deleted_entries_of(const request& from) {
  PESSOA_TRY(const bool included, flag(from, "deleted"));
  PESSOA_TRY(const bool only, flag(from, "deletedOnly"));
  return only ? deleted_entries::only : included ? deleted_entries::included : deleted_entries::hidden;
}

bool is_listed(bool is_deleted, deleted_entries wanted) {
  return wanted != (is_deleted ? deleted_entries::hidden : deleted_entries::only);
}

outcome<page> page_of(const request& from) {
  PESSOA_TRY(const auto offset, number_parameter(from, "offset", 0));
  PESSOA_TRY(const auto limit, number_parameter(from, "limit", -1));
  return page{static_cast<size_t>(offset), limit > 0 ? static_cast<size_t>(limit) : SIZE_MAX};
}

outcome<text_form> text_form_of(const request& from) {
  const auto name = lower_case(parameter(from, "format"));
  if (name.empty() || name == "default") return text_form::plain;
  if (name == "serialized") return text_form::serialized;
  if (name == "resolved") return text_form::resolved;
  return unsupported("the format " + pessoa::quoted(name));
}

outcome<registry::registration> registration_in(const request& from) {
  PESSOA_TRY(const auto body, object_in(from));
  PESSOA_CHECK(refuse_members(body, {"ruleSet", "metadata", "schemaTagsToAdd", "schemaTagsToRemove"}));
  registry::registration out;
  PESSOA_TRY(out.schema, schema_in(body));
  PESSOA_TRY(out.id, positive_number(member(body, "id"), refusal_code::invalid_schema, "an id"));
  PESSOA_TRY(out.version,
             positive_number(member(body, "version"), refusal_code::invalid_version, "a version"));
  return out;
}

outcome<config_change> config_in(const request& from) {
  PESSOA_TRY(const auto body, object_in(from));
  PESSOA_CHECK(
      refuse_members(body, {"alias", "aliasForDeks", "compatibilityGroup", "validateFields",
                            "defaultMetadata", "overrideMetadata", "defaultRuleSet", "overrideRuleSet"}));
  if (const auto& policy = member(body, "compatibilityPolicy"); !is_blank(policy) && policy != "STRICT")
    return unsupported("a compatibilityPolicy other than STRICT");
  const auto& name = member(body, "compatibility");
  config_change out{{}, {}, program::json::object()};
  if (name.is_string()) out.level = registry::parse_compatibility(name.get<std::string>());
  if (out.level) out.answer["compatibility"] = to_string(*out.level);
  if (const auto& validates = member(body, "validateNewSchemas"); !validates.is_null()) {
    if (!validates.is_boolean()) return http_refusal(400, "validateNewSchemas must be true or false");
    out.answer["validateNewSchemas"] = out.validates.emplace(validates.get<bool>());
  }
  if (out.level) return out;
  if (member(body, "normalize").is_boolean()) out.answer["normalize"] = true;
  for (const auto* setting : {"validateFields", "compatibilityPolicy"})
    if (!member(body, setting).is_null()) out.answer[setting] = member(body, setting);
  if (name.is_null() && member(body, "compatibilityLevel").is_null() && !out.answer.empty()) return out;
  return refusal{refusal_code::invalid_compatibility,
                 "the field compatibility must be NONE, BACKWARD, BACKWARD_TRANSITIVE, FORWARD, "
                 "FORWARD_TRANSITIVE, FULL or FULL_TRANSITIVE"};
}

outcome<registry::write_mode> mode_in(const request& from) {
  PESSOA_TRY(const auto body, object_in(from));
  if (const auto& name = member(body, "mode"); name.is_string())
    if (const auto mode = registry::parse_write_mode(name.get<std::string>())) return *mode;
  return refusal{refusal_code::invalid_mode, "the field mode must be READWRITE, READONLY or IMPORT"};
}

} // namespace pessoa::console::rest
