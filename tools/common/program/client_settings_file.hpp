// A file of client settings as librdkafka reads it: KEY=VALUE lines, and comments that begin with #.
#pragma once

#include "schema/base/result.hpp"

#include <map>

namespace pessoa::cli {

// Every value is checked. Errors: those of read_file(); invalid_argument, which names the line and never shows a password.
result<std::map<std::string, std::string>> read_client_settings(const std::string& path);

} // namespace pessoa::cli
