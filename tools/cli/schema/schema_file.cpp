#include "tools/cli/schema/schema_file.hpp"

#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"
#include "services/program/values.hpp"
#include "services/registry/store/store_state.hpp"

namespace pessoa::cli {

using registry::schema_format;

result<schema_format> parse_schema_type(const std::string& text) {
  if (const auto format = registry::parse_schema_format(text)) return *format;
  return error{ec::invalid_argument, pessoa::quoted(text) + " is not one of avro, protobuf, json"};
}

std::optional<schema_format> format_of_extension(const std::string& file) {
  const auto name = lower_case(file);
  if (name.ends_with(".avsc")) return schema_format::avro;
  if (name.ends_with(".proto")) return schema_format::protobuf;
  if (name.ends_with(".json")) return schema_format::json;
  return std::nullopt;
}

result<int32_t> parse_schema_version(std::string_view text) {
  if (text == "latest") return registry::latest_version;
  PESSOA_TRY(const auto number, program::parse_integer(text, 1, INT32_MAX, "a version other than latest"));
  return static_cast<int32_t>(number);
}

result<registry::reference> parse_reference(const std::string& text) {
  const auto equals = text.find('=');
  if (equals == 0 || equals == std::string::npos || equals + 1 == text.size())
    return error{ec::invalid_argument, pessoa::quoted(text) + " is not NAME=SUBJECT[:VERSION]"};
  registry::reference out{text.substr(0, equals), text.substr(equals + 1), registry::latest_version};
  // A subject may have colons too.
  const auto colon = out.subject.rfind(':');
  const auto tail = out.subject.substr(colon + 1);
  if (colon != std::string::npos
      && (tail == "latest" || tail.find_first_not_of("-0123456789") == std::string::npos)) {
    PESSOA_TRY(out.version, parse_schema_version(tail));
    out.subject.resize(colon);
  }
  return out;
}

std::string normalize_schema_text(schema_format format, std::string text) {
  // Protobuf ends a comment only at a line feed.
  for (size_t at = 0; format == schema_format::protobuf && at < text.size(); ++at)
    if (text[at] == '\r' && text[at + 1] != '\n') text[at] = '\n';
  return text;
}

} // namespace pessoa::cli
