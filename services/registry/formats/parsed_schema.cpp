#include "services/registry/formats/parsed_schema.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "services/registry/formats/json_text.hpp"
#include "services/registry/formats/parsers.hpp"

namespace pessoa::registry {

namespace {

result<void> check_limits(schema_format format, std::string_view text) {
  if (text.size() > schema_bytes_max)
    return error{ec::message_too_large, joined("the schema has ", text.size(), " bytes, and the limit is ",
                                               schema_bytes_max, ": split it, and use references")};
  if (!is_utf8(text)) return error{ec::invalid_argument, "the schema is not UTF-8"};
  if (format != schema_format::protobuf && is_nested_deeper(text, nesting_max))
    return error{ec::invalid_argument, joined("the schema is nested more than ", nesting_max,
                                              " levels deep: define inner types on their own")};
  return {};
}

} // namespace

std::string_view to_string(schema_format format) {
  return format == schema_format::avro ? "AVRO" : format == schema_format::protobuf ? "PROTOBUF" : "JSON";
}

std::optional<schema_format> parse_schema_format(std::string_view name) {
  for (const auto format : {schema_format::avro, schema_format::protobuf, schema_format::json})
    if (lower_case(name) == lower_case(to_string(format))) return format;
  return std::nullopt;
}

result<void> parsed_schema::check_message(std::string_view message) const {
  if (message.empty()) return {};
  return error{ec::invalid_argument, joined("only Protobuf has messages to choose from, and the schema is ",
                                            to_string(format()), ": name no message")};
}

result<schema_ptr> parse_schema(schema_format format, std::string_view text,
                                const std::vector<dependency>& dependencies) {
  PESSOA_CHECK(check_limits(format, text));
  if (dependencies.size() > references_max)
    return error{ec::invalid_argument, joined("the schema has more than ", references_max, " references")};
  for (const auto& referenced : dependencies)
    PESSOA_CHECK(check_limits(format, referenced.text));
  if (format == schema_format::avro) return parse_avro(text, dependencies);
  if (format == schema_format::protobuf) return parse_protobuf(text, dependencies);
  return parse_json_schema(text, dependencies);
}

} // namespace pessoa::registry
