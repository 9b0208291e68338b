// Waits for the transactions that are open below the ends of a backup: records after their first one cannot be read yet.
#pragma once

#include "services/backup/backup_plan.hpp"
#include "services/program/console.hpp"

#include <chrono>

namespace pessoa::backup {

// Returns when the last stable offset of each partition has reached the end of its range. Says so if that takes a while.
// Error also: timed_out, with the offsets that cannot be read and the transactions that are open there.
client::result<void> await_open_transactions(const client::cluster& cluster, const backup_plan& plan,
                                             std::chrono::milliseconds timeout, program::console& term);

} // namespace pessoa::backup
