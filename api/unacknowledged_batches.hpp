// Connections keep this state themselves: they see a batch before its topic is resolved.
#pragma once

#include "protocol/partition/unacknowledged_batches.hpp"

namespace pessoa::api {

using unacknowledged_batches = protocol::unacknowledged_batches;

} // namespace pessoa::api
