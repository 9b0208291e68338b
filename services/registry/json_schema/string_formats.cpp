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

// A leap second comes only at the end of a day in UTC. Requires: from `at` on, the text that `has_form` takes is a time.
text_pattern with_leap_seconds(text_pattern has_form, size_t at) {
  return [has_form = std::move(has_form), at](const std::string& text) {
    constexpr int minutes_per_day = 24 * 60;
    if (!has_form(text)) return false;
    if (text[at + 6] != '6') return true;
    const auto minutes = [&](size_t from) {
      return std::stoi(text.substr(from, 2)) * 60 + std::stoi(text.substr(from + 3, 2));
    };
    const auto sign = text.find_first_of("+-", at);
    const int offset = sign == std::string::npos ? 0 : minutes(sign + 1) * (text[sign] == '+' ? 1 : -1);
    return (minutes(at) - offset + 1) % minutes_per_day == 0;
  };
}

// The pattern takes any text between brackets at the place of a host.
text_pattern with_address_literal(text_pattern has_form, bool is_email) {
  return [has_form = std::move(has_form), is_email](const std::string& text) {
    if (!has_form(text)) return false;
    const auto end = is_email && !text.ends_with(']') ? std::string::npos : text.rfind(']');
    if (end == std::string::npos) return true;
    const auto begin = text.rfind('[') + 1;
    const auto address = text.substr(begin, end - begin);
    if (!is_email) return address_of(AF_INET6)(address);
    return address.starts_with("IPv6:") ? address_of(AF_INET6)(address.substr(5))
                                        : address_of(AF_INET)(address);
  };
}

// By the grammars of RFC 3339, 5321, 1123, 3986, 4122 and 6901.
std::map<std::string_view, text_pattern> compile_known_formats() {
  constexpr size_t date_bytes = 11, host_bytes_max = 253;
  const std::string hours_and_minutes = R"((?:[01]\d|2[0-3]):[0-5]\d)";
  const auto time =
      joined(hours_and_minutes, R"(:(?:[0-5]\d|60)(?:\.\d+)?(?:[Zz]|[+-])", hours_and_minutes, ")");
  const std::string label = "[A-Za-z0-9](?:[A-Za-z0-9-]{0,61}[A-Za-z0-9])?";
  const auto host = joined(label, R"((?:\.)", label, ")*");
  const std::string atom = "[A-Za-z0-9!#$%&'*+/=?^_`{|}~-]+";
  const auto uri_text = [](std::string_view also) {
    return joined("(?:[A-Za-z0-9._~!$&'()*+,;=", also, "-]|%[0-9A-Fa-f]{2})");
  };
  const auto authority =
      joined("//(?:", uri_text(":"), "*@)?(?:", uri_text(""), R"(*|\[[0-9A-Fa-f:.]+\])(?::\d*)?)");
  // `in_first_segment`: the further signs that the first segment of a relative path may have.
  const auto after_scheme = [&](std::string_view in_first_segment) {
    const auto segments = joined("(?:/", uri_text(":@"), "*)*");
    return joined("(?:", authority, segments, "|/(?:", uri_text(":@"), "+", segments, ")?|",
                  uri_text(in_first_segment), "+", segments, R"(|)(?:\?)", uri_text(":@/?"), "*)?(?:#",
                  uri_text(":@/?"), "*)?");
  };
  const auto uri = "[A-Za-z][A-Za-z0-9+.-]*:" + after_scheme(":@");
  const auto email = joined("(?:", atom, R"((?:\.)", atom, R"()*|"(?:[ !#-\[\]-~]|\\[ -~])*")@(?:)", host,
                            R"(|\[(?:IPv6:)?[0-9A-Fa-f:.]+\]))");
  const std::string clock = R"(T(?:\d+H(?:\d+M(?:\d+S)?)?|\d+M(?:\d+S)?|\d+S))";
  return {
      {"date", date_followed_by("")},
      {"date-time", with_leap_seconds(date_followed_by("[Tt]" + time), date_bytes)},
      {"time", with_leap_seconds(whole_match(time), 0)},
      {"duration", whole_match(joined(R"(P(?:\d+W|(?:\d+Y(?:\d+M(?:\d+D)?)?|\d+M(?:\d+D)?|\d+D)(?:)", clock,
                                      ")?|", clock, ")"))},
      {"email", with_address_literal(whole_match(email), true)},
      {"hostname", [has_form = whole_match(host)](
                       const std::string& text) { return text.size() <= host_bytes_max && has_form(text); }},
      {"ipv4", address_of(AF_INET)},
      {"ipv6", address_of(AF_INET6)},
      {"uri", with_address_literal(whole_match(uri), false)},
      {"uri-reference", with_address_literal(whole_match(uri + "|" + after_scheme("@")), false)},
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
