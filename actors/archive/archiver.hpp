// Spawns the ARCHIVER role. Supervised by its leader: the expected end is retire.
#pragma once

#include "actors/archive/archiver_messages.hpp"
#include "actors/environment.hpp"
#include "actors/interfaces.hpp"

namespace pessoa::actors {

// Requires: the node has a bucket.
archiver_actor spawn_archiver(caf::scheduled_actor& parent, environment* env, leader_actor leader,
                              const partition_key& key, log_changed log);

} // namespace pessoa::actors
