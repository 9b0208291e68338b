#include "protocol/raft/raft.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

raft_log log_of(const raft_snapshot& snapshot, std::vector<raft_entry> entries, voters_changed first) {
  if (snapshot.end == offset{0}) return {{offset{0}, no_epoch, std::move(first)}, std::move(entries)};
  return {{snapshot.end, snapshot.last_term, snapshot.voters}, std::move(entries)};
}

} // namespace

raft::raft(raft_start start, instant now)
    : self_(start.self), settings_(start.settings), voters_in_(std::move(start.voters_in)),
      read_snapshot_(std::move(start.read_snapshot)), random_(start.seed), vote_(start.vote),
      snapshot_(start.snapshot), log_(log_of(snapshot_, std::move(start.log), std::move(start.first_voters))),
      committed_(snapshot_.end), delivered_(snapshot_.end), leaderless_since_(now),
      recovering_(start.recovering), all_voters_until_(now + settings_.first_election_wait) {
  PESSOA_ASSERT(log_.begin() == snapshot_.end, snapshot_.end, log_.begin(), log_.end());
  // A log that is newer than the vote, or has none beside it, has been in its last term.
  if (log_.last_term() > vote_.term) vote_ = {log_.last_term(), std::nullopt};
  durable_end_ = disk_end_ = log_.end();
}

raft_effects raft::begin(instant now) {
  if (is_alone() && !recovering_)
    stand(reason::no_leader, now);
  else if (may_stand())
    election_deadline_ = draw_deadline(now);
  return finish();
}

raft_effects raft::step(node_id from, const peer::raft_message& what, instant now) {
  if (auto its_term = std::visit([](auto& m) { return m.term; }, what); its_term > peer::epoch_max)
    say("a message of node " + in_words(from) + " was refused: there is no term " + in_words(its_term));
  else
    std::visit([&](auto& m) { handle(from, m, now); }, what);
  return finish();
}

raft_effects raft::recovered(instant now) {
  recovering_ = false;
  election_deadline_ = draw_deadline(now);
  return finish();
}

raft_effects raft::tick(instant now) {
  if (write_again_ && now >= *write_again_) write_again_.reset();
  if (leads()) {
    check_majority(now);
  } else if (election_deadline_ && now >= *election_deadline_) {
    if (leader_) lose_leader("node " + in_words(*leader_) + " was last heard", leader_heard_);
    ask_whether(now);
  } else if (role_ == role::asking && now >= *ask_again_at_) {
    ask_again(now);
    count_votes(now); // a majority may be enough by now
  }
  if (leads()) give_signs_of_life(now);
  return finish();
}

std::optional<instant> raft::next_deadline() const {
  std::optional<instant> next = write_again_;
  auto also = [&](instant at) { next = next ? std::min(*next, at) : at; };
  if (leads()) {
    for (auto& [node, peer] : peers_)
      if (peer.linked) also(peer.sent ? *peer.sent + settings_.heartbeat : instant{});
    if (heir_) also(heir_->until);
    if (!is_alone()) also(majority_heard() + settings_.election_max);
  } else {
    if (election_deadline_) also(*election_deadline_);
    if (role_ == role::asking) also(*ask_again_at_);
  }
  return next;
}

// -- what is on disk ---

// Everything that has changed since the last write began, in one go.
void raft::begin_write() {
  if (writing_ || write_again_) return;
  bool vote_changed = vote_changes_ != vote_changes_synced_;
  if (to_install_) {
    out_.write.emplace();
    if (vote_changed) out_.write->vote = vote_;
    out_.write->install = to_install_;
    writing_ = installing_ = true;
    vote_changes_written_ = vote_changes_;
    return;
  }
  bool cut = stale_from_ < disk_end_;
  append_begin_ = std::min(disk_end_, stale_from_);
  if (!vote_changed && !cut && !forget_ && append_begin_ == log_.end()) return;
  raft_write write;
  if (vote_changed) write.vote = vote_;
  if (cut) write.truncate = stale_from_;
  write.forget = std::exchange(forget_, std::nullopt);
  write.append = log_.entries(append_begin_, log_.end());
  writing_ = true;
  vote_changes_written_ = vote_changes_;
  disk_end_ = log_.end();
  stale_from_ = nothing_stale;
  out_.write = std::move(write);
}

raft_effects raft::persisted(instant now) {
  PESSOA_ASSERT(writing_);
  writing_ = false;
  vote_changes_synced_ = vote_changes_written_;
  if (std::exchange(installing_, false))
    install(now);
  else
    durable_end_ = std::min(disk_end_, stale_from_);
  release_held();
  count_own_vote(now);
  if (leads()) advance_commit(now);
  return finish();
}

raft_effects raft::refused(instant now) {
  PESSOA_ASSERT(writing_ && (installing_ || disk_end_ > append_begin_), disk_end_, append_begin_);
  writing_ = false;
  vote_changes_synced_ = vote_changes_written_;
  if (!std::exchange(installing_, false)) disk_end_ = append_begin_;
  durable_end_ = std::min(disk_end_, stale_from_);
  release_held();
  count_own_vote(now);
  if (leads() && told_end_ <= append_begin_) {
    truncate(append_begin_);
    stale_from_ = nothing_stale; // it never reached the disk
    out_.withdrawn = true;
    return finish();
  }
  write_again_ = now + settings_.refused_write_pause;
  if (leads()) find_heir(now); // with room on its disk
  return finish();
}

void raft::truncate(offset to) {
  log_.truncate(to);
  stale_from_ = std::min(stale_from_, log_.end());
  durable_end_ = std::min(durable_end_, log_.end());
}

void raft::deliver() {
  auto end = std::min(committed_, durable_end_);
  if (end <= delivered_) return;
  out_.committed = log_.entries(delivered_, end);
  delivered_ = end;
}

raft_effects raft::finish() {
  begin_write();
  deliver();
  return std::exchange(out_, {});
}

// -- messages ---

void raft::send(node_id to, peer::raft_message what) {
  if (auto* answer = std::get_if<peer::append_answer>(&what); answer != nullptr && recovering_)
    answer->recovering = true;
  out_.send.push_back({to, std::move(what)});
}

void raft::send_when_durable(node_id to, peer::raft_message what, offset needs) {
  if (vote_is_durable() && needs <= durable_end_) return send(to, std::move(what));
  held_.push_back({to, std::move(what), term(), needs});
}

void raft::release_held() {
  std::erase_if(held_, [&](held_message& m) {
    if (m.term != term()) return true;
    if (!vote_is_durable() || m.needs > durable_end_) return false;
    send(m.to, std::move(m.what));
    return true;
  });
}

// -- the leader ---

voter raft::identity(node_id node) const {
  if (node == self_.node) return self_;
  auto found = peers_.find(node);
  return {node, found == peers_.end() ? directory_id{} : found->second.directory};
}

bool raft::is_alone() const {
  return is_majority(log_.voters(), [&](const voter& who) { return is_meant(who, self_); });
}

const raft::peer_state* raft::counting(const voter& who) const {
  auto found = peers_.find(who.node);
  return found == peers_.end() || found->second.recovering ? nullptr : &found->second;
}

void raft::adopt(leader_epoch term) {
  PESSOA_ASSERT(term > vote_.term, term, vote_.term);
  vote_ = {term, std::nullopt};
  ++vote_changes_;
}

void raft::lose_leader(std::string why, instant when) {
  if (!leader_) return;
  leader_.reset();
  leaderless_since_ = when;
  why_leaderless_ = std::move(why);
}

// Steps back from whatever it was; a node that led, or stood, waits a whole time before it stands again.
void raft::follow(leader_epoch new_term, instant now) {
  if (new_term > term()) {
    if (leader_) lose_leader("term " + in_words(new_term) + " began", now);
    adopt(new_term);
  }
  if (leads()) lose_leader("this node stepped down", now);
  if (role_ != role::follower) election_deadline_ = draw_deadline(now);
  role_ = role::follower;
  heir_.reset();
}

std::string raft::since_leaderless(instant now) const {
  auto passed = std::chrono::duration_cast<std::chrono::milliseconds>(now - leaderless_since_).count();
  return std::to_string(passed) + " ms after " + why_leaderless_;
}

raft_effects raft::peer_changed(node_id node, const directory_id& directory, bool up, instant now) {
  auto& peer = peers_[node];
  peer.linked = up;
  peer.directory = directory;
  if (leads() && up) {
    begin_feeding(peer, now);
    feed(node, peer, now);
  }
  if (!up && leader_ == node && !leads()) {
    lose_leader("the link to node " + in_words(node) + " went down", now);
    ask_whether(now);
  }
  return finish();
}

} // namespace pessoa::protocol
