// Commands that can be pasted into a shell, whatever their words contain.
#pragma once

#include "schema/base/shell_word.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::status {

std::string pessoa_command(const std::vector<std::string>& words, const std::vector<std::string>& flags);
// With a positional argument, which stands behind "--" if it could be taken for a flag.
std::string pessoa_command(const std::vector<std::string>& words, const std::string& name,
                           const std::vector<std::string>& flags);
// The command with which a node's remedy ends, as in "...: pessoa topic truncate logs --yes", with the flags added. None if it
// has characters that a shell might act on.
std::optional<std::string> final_command(std::string_view remedy, const std::vector<std::string>& flags);

} // namespace pessoa::status
