#include "services/formats/json_members.hpp"

#include "schema/base/json_io.hpp"
#include "schema/topic_config.hpp"
#include "services/formats/record_json.hpp"
#include "services/formats/text_encoding.hpp"

#include <nlohmann/json.hpp>

namespace pessoa::formats {

namespace {

std::string describe_json_error(std::string_view text) {
  if (!is_utf8(text))
    return std::string{"not UTF-8; "} + iconv_remedy + "; binary data is written as {\"base64\":\"...\"}";
  try {
    [[maybe_unused]] auto parsed = json_io::parse<nlohmann::json>(text);
  } catch (const nlohmann::json::parse_error& e) {
    if (e.byte > 1 && e.byte <= text.size())
      return "not JSON from byte " + std::to_string(e.byte) + " on, "
             + pessoa::quoted(text.substr(e.byte - 1, 10));
  } catch (const nlohmann::json::out_of_range&) {
    return "a number is above 1e308, so write it as a string";
  }
  return "not JSON";
}

} // namespace

result<std::string_view> validate_json_object(std::string_view text) {
  if (!types::is_json(text))
    return error{ec::invalid_record, describe_json_error(text) + ": " + pessoa::quoted(text)};
  auto rest = text.substr(marked_encoding(text) == "UTF-8" ? 3 : 0);
  auto start = rest.find_first_not_of(" \t\r\n");
  if (rest[start] != '{') return error{ec::invalid_record, "not a JSON object: " + pessoa::quoted(text)};
  // The parser stops at a NUL, so the object need not reach to the end of the text.
  return rest.substr(start, rest.substr(0, rest.find('\0')).rfind('}') + 1 - start);
}

} // namespace pessoa::formats
