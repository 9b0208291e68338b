// The lake returns the client's errors, as connectors do.
#pragma once

#include "pessoa/connect/connector.hpp"

namespace pessoa::lake {

using client::error;
using client::result;

} // namespace pessoa::lake
