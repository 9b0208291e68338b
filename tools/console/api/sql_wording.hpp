// The SQL library's remedies and notices name flags of `pessoa sql`. These name the console's controls instead.
#pragma once

#include "pessoa/error.hpp"

namespace pessoa::cli::web {

std::string without_flags(std::string advice);
// Only the hint changes, because a message may quote the user's text.
client::error without_flags(client::error why);

} // namespace pessoa::cli::web
