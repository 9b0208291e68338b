#include "services/connect/connectors/postgres/table_pattern.hpp"

#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

constexpr size_t identifier_bytes_max = 63;
constexpr std::string_view topic_placeholder = "{topic}", table_placeholder = "{table}", spaces = " \t\r\n";

bool take(std::string_view& rest, std::string_view prefix) {
  const bool is_there = rest.starts_with(prefix);
  if (is_there) rest.remove_prefix(prefix.size());
  return is_there;
}

void skip_spaces(std::string_view& rest) {
  rest.remove_prefix(std::min(rest.size(), rest.find_first_not_of(spaces)));
}

// After the opening quote. Empty if the closing one is missing.
std::string take_quoted(std::string_view& rest) {
  for (std::string out; !rest.empty();) {
    if (take(rest, "\"\"")) {
      out += '"';
    } else if (take(rest, "\"")) {
      return out;
    } else {
      out += rest.front();
      rest.remove_prefix(1);
    }
  }
  return {};
}

// A placeholder keeps its case and its dots.
std::string take_unquoted(std::string_view& rest, const std::string& topic, bool& has_placeholder) {
  std::string out;
  while (!rest.empty() && rest.front() != '.' && spaces.find(rest.front()) == spaces.npos) {
    if (const bool is_whole = take(rest, topic_placeholder); is_whole || take(rest, table_placeholder)) {
      out += is_whole ? topic : topic.substr(topic.rfind('.') + 1);
      has_placeholder = true;
      continue;
    }
    const char c = rest.front();
    if (c == '{' || c == '"') return {};
    out += c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
    rest.remove_prefix(1);
  }
  return out;
}

} // namespace

result<table_name> table_for_topic(std::string_view pattern, const std::string& topic) {
  std::vector<std::string> parts;
  do {
    skip_spaces(pattern);
    bool has_placeholder = false;
    parts.push_back(take(pattern, "\"") ? take_quoted(pattern)
                                        : take_unquoted(pattern, topic, has_placeholder));
    if (has_placeholder && parts.back().size() > identifier_bytes_max)
      return blocked(joined("gives topic ", topic, " a name of more than ", identifier_bytes_max, " bytes"),
                     "");
    skip_spaces(pattern);
  } while (!parts.back().empty() && take(pattern, "."));
  // A third part is the database.
  if (!pattern.empty() || parts.back().empty() || parts.size() > 3)
    return blocked(
        R"(must be a name as in SQL, such as public.orders or public."Order Items"; it may have {topic} and {table})",
        "");
  return table_name{parts.size() > 1 ? parts[parts.size() - 2] : "", parts.back()};
}

} // namespace pessoa::connect
