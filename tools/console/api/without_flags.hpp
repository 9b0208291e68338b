// The libraries that the console shares with the command name its flags in their advice. This names the console's controls.
#pragma once

#include "pessoa/error.hpp"

namespace pessoa::cli::web {

std::string without_flags(std::string advice);
// Only the hint changes, because a message may quote the user's statement.
client::error without_flags(client::error why);

} // namespace pessoa::cli::web
