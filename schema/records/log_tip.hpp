// Where a log ends, and what that says about its records after an election that could not compare all logs.
#pragma once

#include "schema/ids.hpp"

namespace pessoa {

// Of two logs that may have lost their tails the greater one has more of what was committed.
struct log_tip {
  leader_epoch last_epoch = no_epoch; // of its last record
  offset end{0};
  friend auto operator<=>(const log_tip&, const log_tip&) = default;
  friend bool operator==(const log_tip&, const log_tip&) = default;
};

// A successor that has stayed up has all committed records, so the tail that a replica gives up for it was never committed. A
// leader that has restarted may lack some, unless its log was compared with all others. docs/internals/protocols/repair.md
struct doubtful_election {
  leader_epoch epoch = no_epoch; // of the partition's newest such election; no_epoch: there was none
  log_tip elected = {};
  leader_epoch all_below =
      no_epoch; // a tail of an earlier epoch is in doubt even if its log is behind the elected one

  // The log has records from before the election that the elected log lacked.
  [[nodiscard]] bool has_passed_over(const log_tip& log) const {
    return log.last_epoch < epoch && log > elected;
  }
  // Whether a tail that the leader lacks may have committed records. `first`: the epoch of its first record.
  [[nodiscard]] bool doubts_tail(leader_epoch first, const log_tip& log) const {
    return first < all_below || (first < epoch && log > elected);
  }
  friend bool operator==(const doubtful_election&, const doubtful_election&) = default;
};

} // namespace pessoa
