// The calls of `pessoa restore` for an archive in the bucket, in its order. All checks of objects are the nodes' own.
//
// The command itself blocks, so it cannot run in the world. Groups and signs of life are left out.
#pragma once

#include "simulations/world/client_process.hpp"

namespace pessoa::sim {

// Runs the world until the command would end; no error stands for status 0. Requires: the client is connected, and the cluster has
// chosen its own archive. Errors: corrupt_data or not_found if the archive is not whole, and nothing is restored then.
client::result<void> restore_archive(client_process& in, const archive_id& archive, bool rehearsal);

} // namespace pessoa::sim
