// The outline of a metadata log: where its newest terms began, each with a random nonce.
//
// Voters that were restored from backups use term numbers and indexes again, so Raft's log matching cannot tell their log
// from the original. The nonces can: a node follows only a leader whose history has the position that it has acted on.
// docs/internals/protocols/raft.md.
#pragma once

#include "schema/records/peer_messages.hpp"

#include <string>
#include <vector>

namespace pessoa::protocol {

// A record of the metadata log, and the nonce of the term that wrote it.
struct log_position {
  metadata_index index{-1}; // -1: none
  uint64_t nonce = 0;
  friend bool operator==(const log_position&, const log_position&) = default;
};

class term_history {
public:
  static constexpr size_t terms_max = 1000;

  term_history() = default;
  explicit term_history(std::vector<peer::term_start> terms) : terms_(std::move(terms)) {}

  // Forgets the oldest term beyond terms_max.
  void add(peer::term_start term);
  [[nodiscard]] const std::vector<peer::term_start>& terms() const { return terms_; }
  // No position if the record is older than all terms.
  [[nodiscard]] log_position position_of(metadata_index index) const;
  // Whether the log that ends with record `last` certainly lacks the position. One that is older than all remembered terms
  // cannot be judged.
  [[nodiscard]] bool lacks(const log_position& position, metadata_index last) const;

  friend bool operator==(const term_history&, const term_history&) = default;

private:
  std::vector<peer::term_start> terms_;
};

// A node's side of the comparison.
struct own_history {
  leader_epoch term;     // its Raft term
  log_position acted_on; // the newest record that it has applied, in this or an earlier process
  term_history log;      // of its whole log
};

// Whether the node and the leader have committed different records. A deposed leader, whose log is merely behind, has not.
[[nodiscard]] bool has_diverged(const own_history& own, const peer::leader_history& leader);

// The last words of a node whose history differs from the leader's, with the operator's choices.
[[nodiscard]] std::string explain_divergence(const std::string& evidence, bool is_voter);

} // namespace pessoa::protocol
