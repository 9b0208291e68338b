#include "services/types/json_parts.hpp"

#include "schema/base/json_io.hpp"

#include <nlohmann/json.hpp>
#include <simdjson.h>

#include <algorithm>
#include <cstring>

namespace pessoa::types {

namespace {

bool is_json_separator(char c) {
  return c == ' ' || c == '\t' || c == '\r' || c == '\n' || c == ',' || c == ':';
}

// Requires: `at` is the opening quote.
const char* skip_string(const char* at, const char* end) {
  for (;;) {
    at = static_cast<const char*>(std::memchr(at + 1, '"', static_cast<size_t>(end - at - 1)));
    const char* escapes = at;
    while (escapes[-1] == '\\')
      --escapes;
    if ((at - escapes) % 2 == 0) return at + 1;
  }
}

// Removes the next name or value from the front of `rest`, with the separators before it. Empty at a closing bracket.
std::string_view take_json_value(std::string_view& rest) {
  const char* const end = rest.end();
  const char* const start = std::find_if_not(rest.begin(), end, is_json_separator);
  const auto opens = [](char c) { return c == '{' || c == '['; };
  const auto closes = [](char c) { return c == '}' || c == ']'; };
  const char* at = start;
  if (at != end && (*at == '"' || opens(*at))) {
    int depth = 0;
    do {
      while (*at != '"' && !opens(*at) && !closes(*at))
        ++at;
      depth += static_cast<int>(opens(*at)) - static_cast<int>(closes(*at));
      at = *at == '"' ? skip_string(at, end) : at + 1;
    } while (depth > 0);
  } else {
    at = std::find_if(at, end, [&](char c) { return closes(c) || is_json_separator(c); });
  }
  rest = {at, end};
  return {start, at};
}

// simdjson declines long integers, and its buffers never shrink.
simdjson::dom::parser& short_text_parser() {
  constexpr size_t bytes_max = 256 << 10;
  thread_local simdjson::dom::parser parser{bytes_max};
  return parser;
}

} // namespace

bool is_json(std::string_view text) {
  return (!text.empty() && short_text_parser().parse(text.data(), text.size()).error() == simdjson::SUCCESS)
         || json_io::is_valid(text);
}

std::vector<json_member> json_members(std::string_view object) {
  constexpr size_t usual_count = 16;
  std::vector<json_member> members;
  members.reserve(usual_count);
  object.remove_prefix(1);
  for (auto name = take_json_value(object); !name.empty(); name = take_json_value(object))
    members.push_back({json_text(name), take_json_value(object)});
  return members;
}

std::string json_first_name(std::string_view object) {
  object.remove_prefix(1);
  return json_text(take_json_value(object));
}

std::vector<std::string_view> json_elements(std::string_view array) {
  std::vector<std::string_view> elements;
  array.remove_prefix(1);
  for (auto value = take_json_value(array); !value.empty(); value = take_json_value(array))
    elements.push_back(value);
  return elements;
}

std::string json_text(std::string_view value) {
  if (!value.starts_with('"')) return std::string{value};
  if (value.find('\\') == std::string_view::npos) return std::string{value.substr(1, value.size() - 2)};
  if (std::string_view text;
      short_text_parser().parse(value.data(), value.size()).get(text) == simdjson::SUCCESS)
    return std::string{text};
  return std::move(json_io::parse<nlohmann::json>(value).get_ref<std::string&>());
}

} // namespace pessoa::types
