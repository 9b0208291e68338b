// An application's condition, statement, last error and counts, for a terminal.
#pragma once

#include "pessoa/streams/status.hpp"

#include <string>

namespace pessoa::cli {

// Lines with labels. The workers' texts cannot command the terminal, or pose as further lines of this.
std::string status_as_text(const streams::application_status& status);

// One line about an error that is not past; otherwise empty.
std::string summarize_error(const std::string& application, const streams::application_status& status);

} // namespace pessoa::cli
