// Reads the answer to a consumer's fetch from the log. Blocking.
#pragma once

#include "actors/interfaces.hpp"
#include "persistence/log/partition_log.hpp"

namespace pessoa::actors {

// Reserves the memory through `command` before it reads. Errors: overloaded, and those of the log.
result<fetched> read_for_consumer(const persistence::partition_log& log, const protocol::read_log& read,
                                  const fetch_command& command);

} // namespace pessoa::actors
