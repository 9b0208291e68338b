// Restores the first batches of a saved log into a new topic while markers arrive for it, compares that, and deletes it.
#pragma once

#include "simulations/check/backup_check.hpp"

namespace pessoa::sim {

// Inside the loop. Requires: the log begins at offset 0 and has no holes. After a timeout it gives up, and judges nothing.
kj::Promise<void> restore_disturbed(client_process& in, const history& past, const std::string& name,
                                    saved_log log);

} // namespace pessoa::sim
