#include "client/settings_file.hpp"

#include "pessoa/settings.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/files/small_file.hpp"
#include "schema/files/text_decoding.hpp"

#include <algorithm>
#include <filesystem>
#include <optional>
#include <sstream>

namespace pessoa::client {

namespace {

std::string without_blanks(const std::string& text) {
  const auto first = text.find_first_not_of(" \t");
  return first == std::string::npos ? "" : text.substr(first, text.find_last_not_of(" \t") + 1 - first);
}

struct settings_line {
  size_t number = 0;
  std::string key, value;
};

bool is_credential(const std::string& key) { return key == "sasl.username" || key == "sasl.password"; }

// The text between quotes that enclose the whole value, apart from a comment.
std::optional<std::string> inside_quotes(const std::string& value) {
  if (!value.starts_with('"') && !value.starts_with('\'')) return std::nullopt;
  for (auto end = value.find(value.front(), 1); end != std::string::npos;
       end = value.find(value.front(), end + 1))
    if (const auto next = value.find_first_not_of(" \t", end + 1); next == value.npos || value[next] == '#')
      return value.substr(1, end - 1);
  return std::nullopt;
}

size_t find_comment(const std::string& value) { return std::min(value.find(" #"), value.find("\t#")); }

// Names, passwords and paths may contain quotes and '#'. A credential loses its quotes only in a file that quotes other
// values too.
std::string plain_value(const settings_line& line, bool file_has_quotes) {
  const auto unquoted = inside_quotes(line.value);
  if (is_credential(line.key)) return file_has_quotes ? unquoted.value_or(line.value) : line.value;
  std::error_code unreadable;
  const bool is_path = line.key.ends_with(".location") || line.key.ends_with(".file");
  if (is_path && std::filesystem::exists(line.value, unreadable)) return line.value;
  return unquoted.value_or(without_blanks(line.value.substr(0, find_comment(line.value))));
}

pessoa::result<std::vector<settings_line>> read_lines(const std::string& path) {
  PESSOA_TRY(const auto text, read_text_file(path));
  std::vector<settings_line> out;
  std::istringstream lines{text};
  size_t number = 0;
  for (std::string line; std::getline(lines, line);) {
    ++number;
    line = without_blanks(line);
    if (line.empty() || line.starts_with('#')) continue;
    PESSOA_CHECK(check_utf8(line, path, number));
    const auto equals = line.find('=');
    const auto written = without_blanks(line.substr(0, equals));
    auto key = lower_case(written);
    // The error of an unknown key shows it, so a word that may be a password must not get that far.
    const bool is_key = key.find_first_not_of("abcdefghijklmnopqrstuvwxyz._") == key.npos
                        && (key == written || key.find('.') != key.npos || settings{}.get(key));
    if (equals == std::string::npos || !is_key)
      return pessoa::error{
          ec::invalid_argument,
          joined(path, ", line ", number,
                 " is not KEY=VALUE with the name of a setting: write it like client.id=shop, "
                 "or begin it with #")};
    if (key == "sasl.mechanisms") key.pop_back(); // librdkafka has both names
    out.push_back({number, std::move(key), without_blanks(line.substr(equals + 1))});
  }
  return out;
}

} // namespace

pessoa::result<std::map<std::string, std::string>> read_settings_file(const std::string& path) {
  PESSOA_TRY(const auto lines, read_lines(path));
  const bool has_quotes = std::ranges::any_of(
      lines, [](const settings_line& line) { return !is_credential(line.key) && inside_quotes(line.value); });
  settings checked;
  for (const auto& line : lines)
    if (const auto set = checked.set(line.key, plain_value(line, has_quotes)); !set)
      return pessoa::error{ec::invalid_argument,
                           joined(path, ", line ", line.number, ": ", set.error().message,
                                  set.error().hint.empty() ? "" : "; ", set.error().hint)};
  if (checked.changed().empty())
    return pessoa::error{ec::invalid_argument, path + " has no settings: 'pessoa user create' prints them"};
  return checked.changed();
}

std::vector<std::string> doubtful_credentials(const std::map<std::string, std::string>& given) {
  std::vector<std::string> out;
  for (const auto& [key, value] : given)
    if (is_credential(key) && (inside_quotes(value) || find_comment(value) != std::string::npos))
      out.push_back(joined(key, " is taken with its ",
                           inside_quotes(value) ? "quotes" : "'#' and the text after it",
                           "; if the login fails, leave only the value on that line"));
  return out;
}

} // namespace pessoa::client
