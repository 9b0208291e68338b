// Changes users, rules and quotas, with warnings about those that may not match as intended.
#pragma once

#include "client/access_control.hpp"
#include "services/program/console.hpp"

namespace pessoa::cli {

client::result<void> change_and_warn(program::console& term, const client::access_control& control,
                                     const access_changed& change);

} // namespace pessoa::cli
