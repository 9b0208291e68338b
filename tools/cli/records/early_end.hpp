// The warnings of a command that is to read to the end of a topic, and stops before it.
#pragma once

#include "services/reports/open_transactions.hpp"

namespace pessoa::cli {

inline constexpr const char* interrupted_warning = "interrupted before the end, so the output is incomplete";

// Requires: `blocked` is not empty. It ends with a remedy, to which a command may add its own.
inline std::string early_end_warning(const client::cluster& cluster,
                                     const std::vector<reports::blocked_partition>& blocked) {
  return "stopped before an open transaction, without "
         + reports::describe_blocked(client::admin{cluster}, blocked)
         + "\n  try: 'pessoa txn list --open' shows transactions";
}

} // namespace pessoa::cli
