// Snapshots: the log below them can go, and a node that needs it gets a snapshot instead, part by part (chapter 5).
#include "protocol/raft/raft.hpp"

namespace pessoa::protocol {

raft_effects raft::snapshot_taken(raft_snapshot taken) {
  if (taken.end <= snapshot_.end) return finish(); // a newer one has come from the leader meanwhile
  PESSOA_ASSERT(taken.end <= delivered_, taken.end, delivered_);
  auto before = std::exchange(snapshot_, std::move(taken)).end;
  // If the newest one should be damaged, the one before it and the log behind that are enough.
  if (before <= log_.begin()) return finish();
  log_.forget(before);
  forget_ = before;
  for (auto& [node, peer] : peers_) {
    if (peer.next >= before) continue;
    peer.next = before;
    peer.probing = true;
    peer.heeded_from = round_ + 1;
  }
  return finish();
}

// -- leading ---

void raft::begin_transfer(node_id to, peer_state& peer, instant now) {
  peer.next = log_.begin();
  peer.probing = true;
  peer.heeded_from = round_ + 1;
  say("node " + in_words(to)
      + " needs records of the metadata log that only snapshots have, and gets the one up to "
      + in_words(snapshot_.end));
  peer.snapshot = peer_state::transfer{snapshot_};
  send_part(to, peer, settings_.snapshot_part_bytes, now);
}

void raft::send_part(node_id to, peer_state& peer, size_t bytes_max, instant now) {
  auto& [what, next, newest] = *peer.snapshot;
  auto data = what.data.slice(next, std::min<size_t>(bytes_max, what.data.size() - next));
  ++round_;
  if (!data.empty()) newest = round_;
  peer.sent = now;
  send(to, peer::snapshot_part{term(), what.end, what.last_term, what.data.size(), next, data, round_});
}

void raft::handle(node_id from, const peer::snapshot_answer& m, instant now) {
  auto* peer = heed_answer(from, m.term, m.round, now);
  if (peer == nullptr) return;
  auto& transfer = peer->snapshot;
  // An answer to a later question than the newest part: that has arrived, or is lost.
  if (!transfer || transfer->what.end != m.end || m.round < transfer->round) return;
  if (m.stored >= transfer->what.data.size()) return; // it is being written
  transfer->next = m.stored;
  send_part(from, *peer, settings_.snapshot_part_bytes, now);
}

// -- following ---

void raft::handle(node_id from, const peer::snapshot_part& m, instant now) {
  if (m.term < term())
    return send_when_durable(from, peer::append_answer{term(), m.round, false, log_.end(), log_.last_term()});
  if (!heed_leader(from, m.term, now)) return;
  if (to_install_) return tell_stored(from, to_install_->end, to_install_->data.size(), m.round);
  // Committed entries are equal everywhere, and so are all entries below one of the same term.
  bool known = m.end <= committed_
               || (m.end <= log_.end() && log_.is_boundary(m.end) && log_.term_before(m.end) == m.last_term);
  if (known) {
    arriving_.reset();
    committed_ = std::max(committed_, m.end);
    return answer_when_it_has(from, m);
  }
  if (!take_part(m)) return; // the leader's next sign of life begins it again
  tell_stored(from, m.end, to_install_ ? to_install_->data.size() : arriving_->data.size(), m.round);
  if (to_install_) answer_when_it_has(from, m);
}

void raft::answer_when_it_has(node_id to, const peer::snapshot_part& m) {
  send_when_durable(to, peer::append_answer{term(), m.round, true, m.end, m.last_term}, m.end);
}

void raft::tell_stored(node_id to, offset end, uint64_t stored, uint64_t round) {
  send_when_durable(to, peer::snapshot_answer{term(), end, stored, round});
}

// Returns false if the snapshot is whole and cannot be used.
bool raft::take_part(const peer::snapshot_part& m) {
  bool goes_on = arriving_ && arriving_->end == m.end && arriving_->last_term == m.last_term
                 && arriving_->size == m.size;
  if (!goes_on) arriving_ = arrival{m.end, m.last_term, m.size, {}};
  auto& data = arriving_->data;
  if (m.at == data.size() && m.data.size() <= m.size - data.size())
    data.insert(data.end(), m.data.view().begin(), m.data.view().end());
  if (data.size() < m.size) return true;
  auto whole = read_snapshot_(bytes::take(std::move(data)));
  arriving_.reset();
  if (whole && (whole->end != m.end || whole->last_term != m.last_term))
    whole = error{ec::corrupt_message, "it ends at " + in_words(whole->end)};
  if (!whole) {
    say("a snapshot of the metadata up to " + in_words(m.end) + " was refused: " + to_string(whole.error()));
    return false;
  }
  to_install_ = std::move(*whole);
  election_deadline_.reset();
  return true;
}

// It is on disk, and the log behind it is empty.
void raft::install(instant now) {
  snapshot_ = std::move(*to_install_);
  to_install_.reset();
  log_ = raft_log{{snapshot_.end, snapshot_.last_term, snapshot_.voters}, {}};
  committed_ = delivered_ = durable_end_ = disk_end_ = snapshot_.end;
  stale_from_ = nothing_stale;
  forget_.reset();
  election_deadline_ = draw_deadline(now);
  say("this node has the metadata up to " + in_words(snapshot_.end) + " from a snapshot of the leader");
  out_.installed = snapshot_;
}

} // namespace pessoa::protocol
