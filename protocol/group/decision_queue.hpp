// Decisions on their way to the log, and the answers that wait for them.
//
// A coordinator decides by its newest state and answers from committed state: an answer, also a refusal,
// waits until all decisions before it are committed (docs/protocols/groups.md). Some answers need a proof
// that this coordinator still had its epoch after the request came: they wait for a later decision to be
// committed, or for a barrier record, one for all waiting answers.
//
// One batch is on its way at a time; decisions made meanwhile form the next one.
#pragma once

#include "protocol/group/requests.hpp"
#include "schema/records/group_records.hpp"

#include <deque>
#include <map>
#include <set>
#include <utility>

namespace pessoa::protocol {

class decision_queue {
public:
  // Records of one decision, which lie in one batch. Requires: records.
  void decide(std::vector<group_record> records);
  // Sent when all decisions so far are committed.
  void answer(request_id id, group_answer what);
  // Sent when, in addition, the epoch was proved after this moment.
  void answer_proven(request_id id, group_answer what);

  // The next batch, as whole decisions; empty while one is on its way, or when there is nothing to write. `bytes_max` is
  // exceeded by a single decision only.
  std::vector<encoded_group_record> next_batch(size_t bytes_max);
  // The batch on its way is committed.
  void committed();
  // The answers that may be sent now, in the order of the decisions.
  std::vector<std::pair<request_id, group_answer>> take_answers();

  // A hint for members that can be pushed to. It waits for no commit, because they learn the facts from answers.
  void announce_rebalance(const std::string& group) { rebalances_.insert(group); }
  std::set<std::string> take_rebalances() { return std::exchange(rebalances_, {}); }

  // How many decisions there were, and how many of them, from the first on, are committed.
  [[nodiscard]] uint64_t decided() const { return decided_; }
  [[nodiscard]] uint64_t committed_so_far() const { return committed_; }

private:
  struct decision {
    std::vector<encoded_group_record> records;
    size_t bytes = 0;
  };

  std::deque<decision> open_;
  size_t under_way_ = 0; // decisions in the batch that is not committed yet
  std::set<std::string> rebalances_;
  uint64_t decided_ = 0, committed_ = 0;
  std::multimap<uint64_t, std::pair<request_id, group_answer>> waiting_; // by the last decision before them
};

} // namespace pessoa::protocol
