// A file of client settings as librdkafka reads it: KEY=VALUE lines, and comments that begin with #.
#pragma once

#include "schema/base/result.hpp"

#include <map>
#include <vector>

namespace pessoa::client {

// Every value is checked. Errors: those of read_text_file(); invalid_argument, which names the line and never shows a password.
pessoa::result<std::map<std::string, std::string>> read_settings_file(const std::string& path);

// A warning for a user name or password that looks quoted or commented. It does not show the value.
std::vector<std::string> doubtful_credentials(const std::map<std::string, std::string>& given);

} // namespace pessoa::client
