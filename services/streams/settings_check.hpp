// Checks the fields of settings that were assigned directly.
#pragma once

#include "pessoa/streams/settings.hpp"

namespace pessoa::streams {

// Error: invalid_config.
client::result<void> check_settings(const settings& given);
// The one that is given, or the default.
client::result<std::string> find_state_dir(const settings& given);

} // namespace pessoa::streams
