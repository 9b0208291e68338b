// Copies one partition of a cut into memory with the backup's own calls, in small pieces and with pauses.
#pragma once

#include "simulations/check/backup_check.hpp"

namespace pessoa::sim {

// Inside the loop. Errors: those of client::fetch_batches() but offset_out_of_range.
kj::Promise<client::result<saved_log>> copy_log(client_process& in, const client::topic_info& topic,
                                                int32_t partition, const client::cut_partition& cut);

} // namespace pessoa::sim
