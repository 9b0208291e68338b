// Commands that can be pasted into a shell, whatever their words contain.
#pragma once

#include "schema/base/shell_word.hpp"

#include <string>
#include <vector>

namespace pessoa::status {

std::string pessoa_command(const std::vector<std::string>& words, const std::vector<std::string>& flags);
// With a positional argument, which stands behind "--" if it could be taken for a flag.
std::string pessoa_command(const std::vector<std::string>& words, const std::string& name,
                           const std::vector<std::string>& flags);

} // namespace pessoa::status
