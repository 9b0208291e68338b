// The warning of a command that reads to the end of a topic, and finds an open transaction before it.
#pragma once

#include "tools/common/reports/open_transactions.hpp"

namespace pessoa::cli {

// Requires: `blocked` is not empty. It ends with a remedy, to which a command may add its own.
inline std::string early_end_warning(const client::cluster& cluster,
                                     const std::vector<blocked_partition>& blocked) {
  return "stopped before an open transaction, without " + describe_blocked(client::admin{cluster}, blocked)
         + "\n  try: 'pessoa txn list --open' shows transactions";
}

} // namespace pessoa::cli
