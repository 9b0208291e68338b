#include "tools/common/program/client_settings_file.hpp"

#include "pessoa/settings.hpp"
#include "schema/base/joined.hpp"
#include "tools/common/program/files.hpp"

#include <algorithm>
#include <sstream>

namespace pessoa::cli {

namespace {

std::string without_blanks(const std::string& text) {
  const auto first = text.find_first_not_of(" \t\r");
  return first == std::string::npos ? "" : text.substr(first, text.find_last_not_of(" \t\r") + 1 - first);
}

} // namespace

result<std::map<std::string, std::string>> read_client_settings(const std::string& path) {
  PESSOA_TRY(auto text, read_file(path));
  if (text.starts_with("\xef\xbb\xbf")) text.erase(0, 3);
  if (text.find('\0') != std::string::npos)
    return error{ec::invalid_argument, path + " is UTF-16, or no text: save it as UTF-8"};
  if (text.find('\n') == std::string::npos) std::ranges::replace(text, '\r', '\n');
  client::settings checked;
  std::istringstream lines{text};
  int number = 0;
  for (std::string line; std::getline(lines, line);) {
    ++number;
    line = without_blanks(line);
    if (line.empty() || line.starts_with('#')) continue;
    const auto equals = line.find('=');
    auto key = without_blanks(line.substr(0, equals));
    if (equals == std::string::npos
        || key.find_first_not_of("abcdefghijklmnopqrstuvwxyz._") != std::string::npos)
      return error{ec::invalid_argument, joined(path, ", line ", number, " is not KEY=VALUE")};
    if (key == "sasl.mechanisms") key.pop_back(); // librdkafka has both names
    if (const auto set = checked.set(key, without_blanks(line.substr(equals + 1))); !set)
      return error{ec::invalid_argument, joined(path, ", line ", number, ": ", set.error().message)};
  }
  if (checked.changed().empty())
    return error{ec::invalid_argument, path + " has no settings: 'pessoa user create' prints them"};
  return checked.changed();
}

} // namespace pessoa::cli
