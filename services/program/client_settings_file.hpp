// A file of client settings as librdkafka reads it: KEY=VALUE lines, and comments that begin with #.
#pragma once

#include "schema/base/result.hpp"

#include <map>
#include <vector>

namespace pessoa::program {

// Every value is checked. Errors: those of read_file(); invalid_argument, which names the line and never shows a password.
result<std::map<std::string, std::string>> read_client_settings(const std::string& path);

// A warning for a user name or password that looks quoted or commented. It does not show the value.
std::vector<std::string> doubtful_credentials(const std::map<std::string, std::string>& settings);

} // namespace pessoa::program
