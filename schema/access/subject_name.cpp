#include "schema/access/subject_name.hpp"

#include "schema/base/text.hpp"

#include <algorithm>
#include <charconv>
#include <vector>

namespace pessoa {

namespace {

using subject_fields = std::vector<std::string>; // each is TYPE=VALUE

// Other spellings of attribute types, in lower case, with OpenSSL's.
// clang-format off
constexpr std::pair<std::string_view, std::string_view> attribute_types[] = {
  {"cn", "CN"}, {"o", "O"}, {"ou", "OU"}, {"c", "C"}, {"l", "L"}, {"st", "ST"}, {"s", "ST"}, {"dc", "DC"},
  {"street", "street"}, {"serialnumber", "serialNumber"}, {"2.5.4.5", "serialNumber"},
  {"e", "emailAddress"}, {"emailaddress", "emailAddress"}, {"1.2.840.113549.1.9.1", "emailAddress"},
  {"uid", "UID"}, {"title", "title"}, {"t", "title"}, {"2.5.4.12", "title"}, {"sn", "SN"}, {"surname", "SN"}, {"2.5.4.4", "SN"},
  {"gn", "GN"}, {"givenname", "GN"}, {"2.5.4.42", "GN"}, {"initials", "initials"}, {"2.5.4.43", "initials"},
  {"generation", "generationQualifier"}, {"2.5.4.44", "generationQualifier"},
  {"dnq", "dnQualifier"}, {"dnqualifier", "dnQualifier"}, {"2.5.4.46", "dnQualifier"},
  {"2.5.4.15", "businessCategory"}, {"2.5.4.17", "postalCode"}, {"2.5.4.97", "organizationIdentifier"}};
// clang-format on

// A blank behind a backslash belongs to the value.
std::string_view trim_blanks(std::string_view text) {
  while (text.starts_with(' '))
    text.remove_prefix(1);
  while (text.ends_with(' ') && !text.ends_with("\\ "))
    text.remove_suffix(1);
  return text;
}

std::vector<std::string_view> split_fields(std::string_view text, char separator) {
  std::vector<std::string_view> out;
  size_t begin = 0;
  bool in_quotes = false;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\\') {
      ++i;
    } else if (text[i] == '"') {
      in_quotes = !in_quotes;
    } else if (text[i] == separator && !in_quotes) {
      out.push_back(text.substr(begin, i - begin));
      begin = i + 1;
    }
  }
  out.push_back(text.substr(begin));
  return out;
}

std::string escape_value(std::string_view value) {
  std::string out;
  for (const char c : value)
    out +=
        std::string_view{",+<>;"}.find(c) != std::string_view::npos ? std::string{'\\', c} : std::string{c};
  return out;
}

std::optional<uint8_t> parse_hex_byte(std::string_view text) {
  uint8_t byte = 0;
  const bool is_hex =
      text.size() >= 2 && std::from_chars(text.data(), text.data() + 2, byte, 16).ptr == text.data() + 2;
  return is_hex ? std::optional{byte} : std::nullopt;
}

// OpenSSL's command prints each byte beyond ASCII as a backslash and two digits.
std::string unescape_utf8(std::string_view value) {
  std::string out;
  while (!value.empty()) {
    const bool is_escape = value.front() == '\\';
    const auto byte = is_escape ? parse_hex_byte(value.substr(1)).value_or(0) : 0;
    const auto taken = value.substr(0, byte >= 0x80 ? 3 : is_escape ? 2 : 1);
    out += byte >= 0x80 ? std::string{static_cast<char>(byte)} : std::string{taken};
    value.remove_prefix(taken.size());
  }
  return out;
}

// Java prints the value of a type that it does not know as '#' and its DER encoding: a tag, a length and the text.
std::optional<std::string> decode_value(std::string_view value) {
  constexpr size_t header_digits = 5;
  if (!value.starts_with('#') || value.size() <= header_digits || value.size() % 2 == 0) return std::nullopt;
  std::string out;
  for (size_t i = header_digits; i < value.size(); i += 2) {
    const auto byte = parse_hex_byte(value.substr(i));
    if (!byte) return std::nullopt;
    out += static_cast<char>(*byte);
  }
  return out;
}

bool is_attribute_type(std::string_view text) {
  return !text.empty()
         && lower_case(text).find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.") == text.npos;
}

// None unless every field has a type and one of the types is a usual one: a token's subject may contain '=' too.
std::optional<subject_fields> parse_subject(std::string_view text) {
  text = trim_blanks(text);
  const bool has_label = text.starts_with("subject=");
  if (has_label) text = trim_blanks(text.substr(text.find('=') + 1));
  const bool has_slashes = text.starts_with('/');
  // OpenSSL's own forms list the fields in the opposite order of RFC 2253.
  bool is_reversed = has_slashes, has_usual_type = false;
  subject_fields out;
  for (const auto field : split_fields(text.substr(has_slashes ? 1 : 0), has_slashes ? '/' : ',')) {
    const auto equals = field.find('=');
    auto type = trim_blanks(field.substr(0, equals));
    if (equals == field.npos || !is_attribute_type(type)) return std::nullopt;
    is_reversed = is_reversed || field[equals - 1] == ' ' || (has_label && field.starts_with(' '));
    auto value = unescape_utf8(trim_blanks(field.substr(equals + 1)));
    const bool has_quotes = value.size() > 1 && value.starts_with('"') && value.ends_with('"');
    if (has_quotes || has_slashes)
      value = escape_value(has_quotes ? value.substr(1, value.size() - 2) : value);
    const auto* usual =
        std::ranges::find(attribute_types, lower_case(type), [](auto each) { return each.first; });
    if (usual != std::end(attribute_types)) {
      has_usual_type = true;
      type = usual->second;
      if (const auto decoded = decode_value(value)) value = escape_value(*decoded);
    }
    out.push_back(std::string{type} + '=' + value);
  }
  if (is_reversed) std::ranges::reverse(out);
  return has_usual_type ? std::optional{out} : std::nullopt;
}

} // namespace

std::optional<std::string> normalize_subject(std::string_view text) {
  const auto fields = parse_subject(text);
  if (!fields) return std::nullopt;
  std::string out;
  for (const auto& field : *fields)
    out += (out.empty() ? "" : ",") + field;
  return out;
}

bool have_same_fields(std::string_view one, std::string_view other) {
  const auto ones = parse_subject(one), others = parse_subject(other);
  return ones && others && std::ranges::is_permutation(*ones, *others);
}

} // namespace pessoa
