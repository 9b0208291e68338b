// Commands that can be pasted into a shell, whatever their words contain.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace pessoa::cli {

// One word for sh, bash, zsh and fish. Unprintable bytes are written as $'\xNN', which only bash and zsh read as such, and
// which no shell executes. Requires: it has no zero byte.
std::string shell_word(std::string_view text);

std::string pessoa_command(const std::vector<std::string>& words, const std::vector<std::string>& flags);
// With a positional argument, which stands behind "--" if it could be taken for a flag.
std::string pessoa_command(const std::vector<std::string>& words, const std::string& name,
                           const std::vector<std::string>& flags);

} // namespace pessoa::cli
