#include "services/query/statement_record.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"

#include <cctype>
#include <charconv>

namespace pessoa::query {

namespace {

constexpr std::string_view rules_label = "; rules ";

} // namespace

std::string statement_checksum(std::string_view text) {
  bool is_quoted = false;
  std::string compact;
  for (const char c : text) {
    is_quoted = is_quoted != (c == '\'');
    if (is_quoted || (c != ';' && std::isspace(static_cast<unsigned char>(c)) == 0)) compact += c;
  }
  return std::to_string(crc32c(as_bytes(compact)));
}

// A worker of release 0.6 runs beside this one only if it has the very same text.
std::string record_of_statement(std::string_view text, const std::string& types_digest) {
  return joined(statement_checksum(text), types_digest.empty() ? "" : "; types ", types_digest, rules_label,
                present_rules, rules_label, 2);
}

std::string_view recorded_checksum(std::string_view recorded) {
  return recorded.substr(0, recorded.find(';'));
}

int recorded_rules(std::string_view recorded) {
  int number = 1;
  if (const auto at = recorded.find(rules_label); at != std::string_view::npos)
    std::from_chars(recorded.data() + at + rules_label.size(), recorded.data() + recorded.size(), number);
  return number;
}

} // namespace pessoa::query
