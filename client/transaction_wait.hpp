// The wait of a reader that is to end, for the transactions that were open when it began. Not installed.
#pragma once

#include "client/scan.hpp"

namespace pessoa::client {

struct transaction_wait {
  cancel_check is_cancelled = {};
  // Called once, when the wait has lasted a second.
  std::function<void(const std::vector<omission>&)> on_delay = {};
  // Without it, the wait lasts until the cluster aborts the transactions for their timeouts.
  std::optional<std::chrono::milliseconds> patience = {};
};

// Returns when these offsets can be read. Errors: timed_out; shutting_down (cancelled); invalid_transaction_state (a producer of
// this connection keeps such a transaction open); those of consumer::offsets_of().
result<void> await_transactions(const consumer& reader, std::vector<omission> blocked,
                                const transaction_wait& wait);

// The ranges that can be read once the transactions that are open at the call have ended. Later ones are not waited for.
result<std::vector<offset_range>> await_ends(const consumer& reader,
                                             const std::vector<topic_partition>& partitions,
                                             const transaction_wait& wait);

} // namespace pessoa::client
