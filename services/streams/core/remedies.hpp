// The errors of an application whose remedies name its settings. The reason decides the remedy, so a program whose users have flags
// instead, such as `pessoa sql`, can word it again.
#pragma once

#include "pessoa/error.hpp"
#include "schema/remedy_wording.hpp"

#include <string>

namespace pessoa::streams {

// Other errors stay as they are.
client::error with_remedy_for(remedy_wording wording, client::error why, const std::string& application);

// An error of the library. Only the remedies that say how to start over need the `application`.
client::error application_error(ec code, std::string message, error_reason reason,
                                const std::string& application = {});

} // namespace pessoa::streams
