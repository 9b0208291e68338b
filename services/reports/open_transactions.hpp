// Names the transactions that keep a reader of committed records from the end of a partition.
#pragma once

#include "client/scan.hpp"
#include "pessoa/client.hpp"

namespace pessoa::reports {

using blocked_partition = client::omission; // from the last stable offset on

// Oldest first. They only serve messages, so those that the user may not see are left out.
std::vector<client::transaction_info> unfinished_transactions(const client::admin& admin);

// offsets 5 to 9 of orders[0], held back by transaction "loader"; ...
std::string describe_blocked(const client::admin& admin, const std::vector<blocked_partition>& blocked);
// The notice of a reader that has an end.
inline std::string describe_wait(const client::admin& admin, const std::vector<blocked_partition>& blocked) {
  return "waiting for open transactions: " + describe_blocked(admin, blocked);
}

} // namespace pessoa::reports
