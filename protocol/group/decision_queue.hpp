// Decisions on their way to the log, and the answers that wait for them.
//
// A coordinator decides by its newest state and answers from committed state: an answer, also a refusal,
// waits until all decisions before it are committed (docs/internals/protocols/groups.md). Some answers need a proof
// that this coordinator still had its epoch after the request came: they wait for a later decision to be
// committed, or for a barrier record, one for all waiting answers.
#pragma once

#include "protocol/coordinator/record_queue.hpp"
#include "protocol/group/offset_rewind.hpp"
#include "protocol/group/requests.hpp"
#include "schema/records/group_records.hpp"

#include <map>
#include <set>
#include <utility>

namespace pessoa::protocol {

class decision_queue : private record_queue {
public:
  // Records of one decision, which lie in one batch. Requires: records.
  void decide(std::vector<group_record> records);
  // Sent when all decisions so far are committed.
  void answer(request_id id, group_answer what);
  // Sent when, in addition, the epoch was proved after this moment.
  void answer_proven(request_id id, group_answer what);

  using record_queue::committed;
  using record_queue::committed_so_far;
  using record_queue::decided;
  using record_queue::next_batch;
  // The answers that may be sent now, in the order of the decisions.
  std::vector<std::pair<request_id, group_answer>> take_answers();

  // A hint for members that can be pushed to. It waits for no commit, because they learn the facts from answers.
  void announce_rebalance(const std::string& group) { rebalances_.insert(group); }
  std::set<std::string> take_rebalances() { return std::exchange(rebalances_, {}); }

  // The next decision lowers an offset. decide() notes deletions by itself.
  void note_rewind(offset_rewind rewind) { rewinds_.emplace(decided(), std::move(rewind)); }
  // Those that are committed.
  std::vector<offset_rewind> take_rewinds();

private:
  std::set<std::string> rebalances_;
  std::multimap<uint64_t, offset_rewind> rewinds_;                       // by the last decision before them
  std::multimap<uint64_t, std::pair<request_id, group_answer>> waiting_; // by the last decision before them
};

} // namespace pessoa::protocol
