// Saves records of a replica below `set-aside/` before they leave its log, and says so in the node's log. Blocking.
#pragma once

#include "actors/environment.hpp"

namespace pessoa::actors {

// The records from `from` on, which are about to be truncated.
result<void> set_tail_aside(const environment& env, const persistence::partition_log& log, offset from);
// The whole folder. Requires: the log is closed. The next open finds an empty one.
result<void> set_replica_aside(const environment& env, const partition_key& key);
// The frames that the old journal has of a log that this node does not open. After an error, the journal must stay.
result<void> set_unclaimed_aside(const environment& env, const partition_key& key, const std::string& topic);

} // namespace pessoa::actors
