// Following: the leader's entries are appended where the two logs agree (chapter 3.5).
#include "protocol/raft/raft.hpp"

#include "schema/batch/record_batch.hpp"

namespace pessoa::protocol {

// Checks all batches of a message: a damaged one must not enter this node's log.
result<std::vector<raft_entry>> raft::entries_of(const peer::append_request& m) const {
  std::vector<raft_entry> out;
  auto at = m.from;
  auto newest = m.term_before;
  byte_view rest = m.batches;
  for (size_t begin = 0; begin < rest.size();) {
    PESSOA_TRY(auto header, parse_batch_header(rest.subspan(begin)));
    if (header.size() > rest.size() - begin) return error{ec::corrupt_message, "a batch is cut short"};
    auto batch = m.batches.slice(begin, header.size());
    if (!batch_crc_matches(batch)) return error{ec::corrupt_message, "a batch's checksum does not match"};
    if (header.base_offset != at || header.last_offset_delta < 0 || header.epoch < newest
        || header.epoch > m.term || header.epoch < leader_epoch{0}
        || header.record_count - 1 != header.last_offset_delta)
      return error{ec::corrupt_message, "batch " + in_words(header.base_offset) + " of term "
                                            + in_words(header.epoch) + " does not follow " + in_words(at)
                                            + " of term " + in_words(newest)};
    at = header.next_offset();
    newest = header.epoch;
    out.push_back({header.base_offset, at, newest, batch, voters_in_(batch)});
    begin += header.size();
  }
  return out;
}

// Returns false if it would have to cut committed entries; the node then ends (failures C4, C5).
bool raft::take(std::vector<raft_entry> entries) {
  for (auto& entry : entries) {
    if (entry.base < log_.end() && log_.term_before(entry.base + 1) == entry.term) {
      if (log_.is_boundary(entry.end) && log_.batches_from(entry.base, 0).end == entry.end)
        continue; // it is there
      // One leader writes a term, unless voters have forgotten their votes.
      out_.fatal = "node " + in_words(*leader_) + " has another record " + in_words(entry.base) + " of term "
                   + in_words(entry.term) + " than this node";
      return false;
    }
    if (entry.base < log_.end()) {
      if (entry.base < committed_) {
        out_.fatal = "node " + in_words(*leader_) + " leads term " + in_words(term())
                     + " with another record " + in_words(entry.base)
                     + " than the one that was committed here";
        return false;
      }
      truncate(entry.base);
    }
    entry.batch = bytes::copy(entry.batch); // kept for long, and what it came in is larger
    log_.append(std::move(entry));
  }
  return true;
}

// Follows the sender from now on. Requires: a term that is not over. Returns false if this node leads the term.
bool raft::heed_leader(node_id from, leader_epoch its_term, instant now) {
  if (its_term == term() && leads()) {
    out_.fatal = "node " + in_words(from) + " leads term " + in_words(term()) + ", as this one does";
    return false;
  }
  if (its_term > term() || role_ != role::follower) follow(its_term, now);
  if (leader_ != from) {
    leader_ = from;
    say("node " + in_words(from) + " leads the metadata log in term " + in_words(term()) + ", "
        + since_leaderless(now));
  }
  leader_heard_ = now;
  all_voters_until_.reset();
  election_deadline_ = draw_deadline(now);
  return true;
}

void raft::handle(node_id from, const peer::append_request& m, instant now) {
  peer::append_answer answer{term(), m.round, false, log_.end(), log_.last_term()};
  if (m.term < term()) return send_when_durable(from, answer); // it will see that its term is over
  if (!heed_leader(from, m.term, now)) return;
  if (to_install_) return tell_stored(from, to_install_->end, to_install_->data.size(), m.round);

  answer.term = term();
  if (m.from < log_.begin() || m.from > log_.end() || log_.term_before(m.from) != m.term_before
      || !log_.is_boundary(m.from)) {
    // Below here the logs may agree; the leader finds out in one step per term, not per entry (5.3, at its end).
    answer.end = log_.may_agree_below(std::clamp(m.from, offset{0}, log_.end() + 1) - 1, m.term_before);
    answer.last_term = log_.term_before(answer.end);
    return send_when_durable(from, answer);
  }
  auto entries = entries_of(m);
  if (!entries) {
    say("a message of node " + in_words(from)
        + " about the metadata log was refused: " + to_string(entries.error()));
    return;
  }
  auto end = entries->empty() ? m.from : entries->back().end;
  if (!take(std::move(*entries))) return;
  if (!election_deadline_) election_deadline_ = draw_deadline(now); // it may have become a voter
  if (auto told = std::min(m.committed_end, end); log_.is_boundary(told))
    committed_ = std::max(committed_, told);
  answer.matched = true;
  // A sign of life is answered at once, with what is on disk by now; entries when they are there.
  answer.end = m.batches.empty() ? std::min(end, durable_end_) : end;
  answer.last_term = log_.term_before(answer.end);
  send_when_durable(from, answer, answer.end);
}

} // namespace pessoa::protocol
