// Leading: entries go to every linked node, voters or not, and are committed when a majority of the voters has them on disk.
#include "protocol/raft/raft.hpp"

#include "schema/batch/record_batch.hpp"

namespace pessoa::protocol {

void raft::lead(instant now) {
  role_ = role::leader;
  leader_ = self_.node;
  leader_heard_ = led_since_ = now;
  all_voters_until_.reset();
  election_deadline_.reset();
  told_end_ = log_.end();
  for (auto& [node, peer] : peers_)
    begin_feeding(peer, now);
  out_.elected = true;
  say("this node leads the metadata log in term " + in_words(term()) + ", " + since_leaderless(now));
}

raft_effects raft::propose(const bytes& batch, instant now) {
  PESSOA_ASSERT(may_propose());
  auto header = parse_batch_header(batch).value();
  PESSOA_ASSERT(header.base_offset == log_.end() && header.epoch == term(), header.base_offset, log_.end(),
                header.epoch, term());
  raft_entry entry{header.base_offset, header.next_offset(), header.epoch, batch, voters_in_(batch)};
  if (entry.voters) {
    PESSOA_ASSERT(may_change_voters());
    auto& old = log_.voters();
    // Into the joint change, or out of it (chapter 4.3).
    PESSOA_ASSERT(old.leaving.empty() ? entry.voters->leaving == old.voters
                                      : entry.voters->leaving.empty() && entry.voters->voters == old.voters);
  }
  log_.append(std::move(entry));
  feed_all(now); // beside this node's own write (chapter 10.2.1)
  return finish();
}

// -- to the others ---

void raft::begin_feeding(peer_state& peer, instant now) {
  peer.match = peer.told = offset{0};
  peer.next = log_.end();
  peer.probing = false;
  peer.heeded_from = round_ + 1;
  peer.answered = 0;
  peer.heard = now;
  peer.sent.reset();
  peer.snapshot.reset();
}

void raft::feed(node_id to, peer_state& peer, instant now) {
  if (peer.snapshot) return send_part(to, peer, 0, now); // asks how far it is
  raft_log::slice next{{}, peer.next};
  if (!peer.probing) next = log_.batches_from(peer.next, settings_.append_bytes_max);
  peer::append_request request{term(),       peer.next,  log_.term_before(peer.next),
                               next.batches, committed_, ++round_};
  peer.next = next.end;
  peer.told = committed_;
  peer.sent = now;
  told_end_ = std::max(told_end_, next.end);
  send(to, std::move(request));
}

void raft::feed_all(instant now) {
  for (auto& [node, peer] : peers_)
    if (peer.linked && !peer.probing) feed(node, peer, now);
}

void raft::give_signs_of_life(instant now) {
  for (auto& [node, peer] : peers_) {
    if (!peer.linked || (peer.sent && now - *peer.sent < settings_.heartbeat)) continue;
    if (now - peer.heard >= settings_.election_min && !peer.probing) { // no more entries for a silent node
      peer.next = std::max(peer.match, log_.begin());
      peer.probing = true;
      peer.heeded_from = round_ + 1;
    }
    feed(node, peer, now);
  }
}

// The node that answers this leader; null if the answer means nothing to it.
raft::peer_state* raft::heed_answer(node_id from, leader_epoch its_term, uint64_t round, instant now) {
  if (its_term > term()) follow(its_term, now);
  auto found = peers_.find(from);
  if (!leads() || its_term < term() || found == peers_.end() || round > round_) return nullptr;
  auto& peer = found->second;
  peer.heard = now;
  peer.answered = std::max(peer.answered, round);
  return &peer;
}

void raft::handle(node_id from, const peer::append_answer& m, instant now) {
  auto* known = heed_answer(from, m.term, m.round, now);
  if (known == nullptr) return;
  auto& peer = *known;
  peer.recovering = m.recovering;
  if (!m.matched) return heed_refusal(from, peer, m, now);
  if (m.end >= log_.begin() && !log_.is_boundary(m.end)) return; // no entry that was sent ends there
  peer.match = std::max(peer.match, m.end);
  peer.next = std::max(peer.next, peer.match);
  if (peer.snapshot && peer.match >= peer.snapshot->what.end) peer.snapshot.reset();
  if (peer.snapshot) return;
  if (m.round >= peer.heeded_from) peer.probing = false;
  advance_commit(now);
  if (leads() && peer.linked && !peer.probing && (peer.next < log_.end() || peer.told < committed_))
    feed(from, peer, now);
  tell_heir();
}

// The logs part somewhere, or messages were lost.
void raft::heed_refusal(node_id from, peer_state& peer, const peer::append_answer& m, instant now) {
  if (m.round < peer.heeded_from) return;
  if (m.end < log_.begin()) return begin_transfer(from, peer, now);
  auto next = log_.may_agree_below(m.end, m.last_term);
  if (next < peer.match && peer.probing && peer.next == peer.match) {
    say("node " + in_words(from) + " had the metadata log up to " + in_words(peer.match)
        + " on its disk, and has it up to " + in_words(m.end) + " now");
    peer.match = next;
  }
  peer.next = std::max(next, peer.match);
  peer.probing = true;
  peer.heeded_from = round_ + 1;
  feed(from, peer, now);
}

std::optional<offset> raft::known_end(node_id node) const {
  if (!leads()) return std::nullopt;
  if (node == self_.node) return durable_end_;
  auto found = peers_.find(node);
  return found == peers_.end() || !found->second.linked ? std::nullopt : std::optional{found->second.match};
}

// -- what is committed ---

void raft::advance_commit(instant now) {
  auto end = reached_by_majority<offset>(log_.voters(), [&](const voter& who) {
    if (is_meant(who, self_)) return durable_end_;
    auto* peer = counting(who);
    return peer != nullptr && is_meant(who, identity(who.node)) ? peer->match : offset{0};
  });
  // Only entries of the own term are committed by counting, and with them all before (3.6.2; failures C2).
  if (end <= committed_ || log_.term_before(end) != term()) return;
  committed_ = end;
  feed_all(now); // followers hear of it now, not with the next sign of life
  if (log_.voters_end() <= committed_ && !may_stand()) leave(now);
}

// This node is no voter any more (4.2.2, failures C21).
void raft::leave(instant now) {
  find_heir(now);
  tell_heir();
  say("this node is no longer a voter, and steps down");
  follow(term(), now);
}

// -- whether it still leads ---

instant raft::majority_heard() const {
  return reached_by_majority<instant>(log_.voters(), [&](const voter& who) {
    if (is_meant(who, self_)) return instant::max();
    auto* peer = counting(who);
    return std::max(led_since_, peer == nullptr ? instant{} : peer->heard);
  });
}

void raft::check_majority(instant now) {
  if (heir_ && now >= heir_->until) {
    say("node " + in_words(heir_->node) + " has not taken over");
    heir_.reset();
  }
  check_disk(now);
  auto heard = majority_heard();
  if (heard == instant::max() || now - heard < settings_.election_max) return;
  say("no majority of the voters was heard for "
      + std::to_string(std::chrono::duration_cast<std::chrono::milliseconds>(now - heard).count()) + " ms");
  follow(term(), now);
}

std::pair<uint64_t, raft_effects> raft::ask_confirmation(instant now) {
  auto asked = round_ + 1;
  if (leads() && !is_alone())
    for (auto& [node, peer] : peers_)
      if (peer.linked && is_voter(log_.voters(), identity(node))) feed(node, peer, now);
  return {asked, finish()};
}

uint64_t raft::confirmed() const {
  if (!leads()) return 0;
  return reached_by_majority<uint64_t>(log_.voters(), [&](const voter& who) {
    if (is_meant(who, self_)) return std::numeric_limits<uint64_t>::max();
    auto* peer = counting(who);
    return peer == nullptr ? 0 : peer->answered;
  });
}

// -- handing over ---

raft_effects raft::hand_over(instant now, const std::set<node_id>& excluded) {
  if (leads()) {
    find_heir(now, excluded);
    tell_heir();
  }
  return finish();
}

// A node applies only entries that it has stored, so a leader on a hung disk would stop every decision.
void raft::check_disk(instant now) {
  if (committed_ <= durable_end_) return disk_stall_.reset();
  if (!disk_stall_ || disk_stall_->durable_end != durable_end_) disk_stall_ = stall{durable_end_, now};
  if (now - disk_stall_->since < settings_.disk_lag_max) return;
  disk_stall_.reset();
  say("this node's disk has not stored what a majority has, so another voter is asked to lead");
  find_heir(now);
  tell_heir();
}

void raft::find_heir(instant now, const std::set<node_id>& excluded) {
  if (heir_) return;
  for (auto& [node, peer] : peers_) {
    if (!peer.linked || peer.recovering || !contains(log_.voters().voters, identity(node))) continue;
    if (excluded.contains(node)) continue;
    if (!heir_ || peer.match > peers_[heir_->node].match)
      heir_ = successor{node, now + settings_.election_max - settings_.election_slack};
  }
}

void raft::tell_heir() {
  if (!heir_ || heir_->told || peers_[heir_->node].match < log_.end()) return;
  heir_->told = true;
  send(heir_->node, peer::take_over{term()});
}

} // namespace pessoa::protocol
