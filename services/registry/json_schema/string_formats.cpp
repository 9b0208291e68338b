#include "services/registry/json_schema/string_formats.hpp"

#include "schema/base/joined.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <chrono>
#include <map>

namespace pessoa::registry::json_schema {

namespace {

text_pattern whole_match(const std::string& pattern) {
  return compile_pattern(joined("^(?:", pattern, ")$"));
}

// Requires: `rest` is a pattern for the text behind the date.
text_pattern date_followed_by(const std::string& rest) {
  return [has_form = whole_match(R"(\d{4}-\d\d-\d\d)" + rest)](const std::string& text) {
    const auto part = [&](size_t at) { return static_cast<unsigned>(std::stoi(text.substr(at, 2))); };
    return has_form(text)
           && std::chrono::year_month_day{std::chrono::year{std::stoi(text.substr(0, 4))},
                                          std::chrono::month{part(5)}, std::chrono::day{part(8)}}
                  .ok();
  };
}

text_pattern address_of(int family) {
  return [family](const std::string& text) {
    in6_addr address{};
    return text.find('\0') == std::string::npos && ::inet_pton(family, text.c_str(), &address) == 1;
  };
}

// By the grammars of RFC 3339, 5321, 1123, 3986, 4122 and 6901.
std::map<std::string_view, text_pattern> compile_known_formats() {
  const std::string hours_and_minutes = R"((?:[01]\d|2[0-3]):[0-5]\d)";
  const auto time =
      joined(hours_and_minutes, R"(:(?:[0-5]\d|60)(?:\.\d+)?(?:[Zz]|[+-])", hours_and_minutes, ")");
  const std::string label = "[A-Za-z0-9](?:[A-Za-z0-9-]{0,61}[A-Za-z0-9])?";
  const auto host = joined(label, R"((?:\.)", label, ")*");
  const std::string atom = "[A-Za-z0-9!#$%&'*+/=?^_`{|}~-]+";
  const std::string uri_text = R"((?:[A-Za-z0-9._~:/?@!$&'()*+,;=\[\]-]|%[0-9A-Fa-f]{2})*)";
  const auto uri_rest = joined(uri_text, "(?:#", uri_text, ")?");
  const std::string clock = R"(T(?:\d+H(?:\d+M(?:\d+S)?)?|\d+M(?:\d+S)?|\d+S))";
  return {
      {"date", date_followed_by("")},
      {"date-time", date_followed_by("[Tt]" + time)},
      {"time", whole_match(time)},
      {"duration", whole_match(joined(R"(P(?:\d+W|(?:\d+Y(?:\d+M(?:\d+D)?)?|\d+M(?:\d+D)?|\d+D)(?:)", clock,
                                      ")?|", clock, ")"))},
      {"email", whole_match(joined("(?:", atom, R"((?:\.)", atom, R"()*|"(?:[ !#-\[\]-~]|\\[ -~])*")@(?:)",
                                   host, R"(|\[(?:IPv6:)?[0-9A-Fa-f:.]+\]))"))},
      {"hostname", whole_match(host)},
      {"ipv4", address_of(AF_INET)},
      {"ipv6", address_of(AF_INET6)},
      {"uri", whole_match("[A-Za-z][A-Za-z0-9+.-]*:" + uri_rest)},
      {"uri-reference", whole_match(uri_rest)},
      {"uuid", whole_match("[0-9A-Fa-f]{8}(?:-[0-9A-Fa-f]{4}){3}-[0-9A-Fa-f]{12}")},
      {"json-pointer", whole_match("(?:/(?:[^~/]|~[01])*)*")},
  };
}

} // namespace

std::optional<text_pattern> compile_format(std::string_view name) {
  constexpr std::array<std::string_view, 7> others{
      "idn-email", "idn-hostname", "iri", "iri-reference", "regex", "relative-json-pointer", "uri-template"};
  if (std::ranges::count(others, name) > 0) return std::nullopt;
  static const auto known = compile_known_formats();
  const auto found = known.find(name);
  return found == known.end() ? text_pattern{} : found->second;
}

} // namespace pessoa::registry::json_schema
