#include "services/formats/json_members.hpp"

#include "schema/topic_config.hpp"
#include "services/formats/record_json.hpp"
#include "services/formats/text_encoding.hpp"

#include <nlohmann/json.hpp>

namespace pessoa::formats {

namespace {

// Builds no tree, which would take forty times the memory of a deeply nested text.
struct first_mistake : nlohmann::detail::json_sax_acceptor<nlohmann::json> {
  size_t byte = 0;
  bool is_huge_number = false;

  bool parse_error(size_t position, const std::string& /*token*/, const nlohmann::json::exception& why) {
    byte = position;
    is_huge_number = dynamic_cast<const nlohmann::json::out_of_range*>(&why) != nullptr;
    return false;
  }
};

std::string describe_json_error(std::string_view text) {
  if (!is_utf8(text))
    return std::string{"not UTF-8; "} + iconv_remedy + "; binary data is written as {\"base64\":\"...\"}";
  first_mistake found;
  nlohmann::json::sax_parse(text, &found);
  if (found.is_huge_number) return "a number is above 1e308, so write it as a string";
  if (found.byte <= 1 || found.byte > text.size()) return "not JSON";
  return "not JSON from byte " + std::to_string(found.byte) + " on, "
         + pessoa::quoted(text.substr(found.byte - 1, 10));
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
