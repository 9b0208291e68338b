#include "protocol/partition/in_sync_set.hpp"

#include "schema/records/peer_messages.hpp"

#include "schema/base/assert.hpp"

#include <algorithm>
#include <limits>
#include <set>

namespace pessoa::protocol {

namespace {

// The controller may record the proposal of a successor, and elect nobody.
constexpr int hand_overs_max = 3;
// Without a controller, a member that is behind for so long may follow a newer leader.
constexpr duration isolated_lag_max = std::chrono::seconds{1};

bool has(const std::vector<node_id>& nodes, node_id wanted) {
  return std::find(nodes.begin(), nodes.end(), wanted) != nodes.end();
}

} // namespace

in_sync_set::in_sync_set(partition_key key, node_id self, leader_epoch epoch, offset begin,
                         committed_partition committed, instant now)
    : key_(key), self_(self), epoch_(epoch), begin_(begin) {
  committed_.lives = std::move(committed.lives);
  committed_.full = std::move(committed.full);
  take(committed.state);
  for (auto& [node, follower] : followers_)
    follower.caught_up = follower.then = now;
}

void in_sync_set::take(const partition_state& state) {
  committed_.state = state;
  members_ = state.isr;
  if (!has(members_, self_)) members_.push_back(self_);
  std::sort(members_.begin(), members_.end());
  if (proposal_ && state.partition_epoch > proposal_->partition_epoch) proposal_.reset();

  std::set<node_id> counted{members_.begin(), members_.end()};
  if (proposal_)
    for (auto& member : proposal_->isr)
      counted.insert(member.node);
  counted.erase(self_);
  counted_.assign(counted.begin(), counted.end());

  std::set<node_id> known{counted.begin(), counted.end()};
  known.insert(state.replicas.begin(), state.replicas.end());
  known.insert(state.adding.begin(), state.adding.end());
  known.erase(self_);
  std::erase_if(followers_, [&](auto& entry) { return !known.contains(entry.first); });
  for (auto node : known)
    followers_.try_emplace(node);
}

void in_sync_set::learn(const partition_state& state, const std::map<node_id, incarnation>& lives,
                        instant now) {
  if (!lives.empty()) committed_.lives = lives;
  if (state.epoch != epoch_ || state.partition_epoch <= committed_.state.partition_epoch) return;
  auto before = followers_;
  take(state);
  for (auto& [node, follower] : followers_)
    if (!before.contains(node)) follower.caught_up = follower.then = now;
}

void in_sync_set::set_links(reachability links, bool may_hand_over) {
  links_ = std::move(links);
  hand_overs_left_ = may_hand_over ? hand_overs_max : 0;
}

// -- followers ---

void in_sync_set::expect_followers_from(instant start) {
  for (auto& [node, follower] : followers_)
    follower.caught_up = follower.life == incarnation{} ? start : std::min(follower.caught_up, start);
}

bool in_sync_set::hear(node_id node, incarnation life, instant now) {
  auto found = followers_.find(node);
  if (found == followers_.end() || life < found->second.life) return false;
  if (life > found->second.life) {
    follower fresh;
    fresh.life = life;
    fresh.owed = std::max(found->second.owed, found->second.durable_end);
    fresh.caught_up = found->second.life == incarnation{} ? found->second.caught_up : now;
    fresh.then = now;
    found->second = fresh;
  }
  return true;
}

void in_sync_set::matched(node_id node) { followers_.at(node).fetched = true; }

void in_sync_set::leader_goes_on(offset end, instant now) {
  for (auto& [node, follower] : followers_)
    if (follower.fetched && follower.durable_end >= end)
      follower.caught_up = std::max(follower.caught_up, now);
}

void in_sync_set::progressed(node_id node, offset durable_end, offset leader_end, instant now) {
  auto& follower = followers_.at(node);
  follower.reported = true;
  follower.durable_end = std::max(follower.durable_end, durable_end);
  // Under steady load a follower is always a little behind. It counts as caught up at its last message if it
  // now has everything that the leader had then.
  if (follower.durable_end >= leader_end)
    follower.caught_up = now;
  else if (follower.durable_end >= follower.end_then)
    follower.caught_up = std::max(follower.caught_up, follower.then);
  follower.end_then = leader_end;
  follower.then = now;
}

void in_sync_set::begins_at(node_id node, offset log_start, offset local_start) {
  auto& follower = followers_.at(node);
  follower.log_start = std::max(follower.log_start, log_start);
  follower.local_start = std::max(follower.local_start, local_start);
}

void in_sync_set::compacted(node_id node, offset end) {
  auto& follower = followers_.at(node);
  follower.compacted_end = std::min(end, follower.durable_end);
}

void in_sync_set::confirms(node_id node, int64_t round) {
  auto& follower = followers_.at(node);
  if (round <= follower.round) return;
  follower.round = round;
  follower.overdue = false;
}

void in_sync_set::round_timed_out(int64_t round) {
  for (auto& [node, follower] : followers_)
    follower.overdue = follower.round < round;
}

// -- what follows ---

// A successor comes from the set, unless the set is too small and other replicas are eligible.
bool in_sync_set::may_succeed(node_id node) const { return !enough() || has(counted_, node); }

// One silent candidate is too many: once elected, it can replace the other replicas, or have min.insync.replicas lowered.
bool in_sync_set::confirmed(int64_t round) const {
  return round <= controller_round_ || std::ranges::none_of(followers_, [&](const auto& entry) {
           return entry.second.round < round && may_succeed(entry.first);
         });
}

bool in_sync_set::needs_controller_for(int64_t round) const {
  return !confirmed(round) && std::ranges::any_of(followers_, [&](const auto& entry) {
    const auto& [node, follower] = entry;
    return follower.round < round && may_succeed(node)
           && (follower.overdue || !alive(node) || !reaches(node));
  });
}

change_in_sync_request in_sync_set::epoch_query() const {
  const auto life = committed_.lives.find(self_);
  change_in_sync_request request;
  request.key = key_;
  request.leader = {self_, life == committed_.lives.end() ? incarnation{} : life->second};
  request.epoch = epoch_;
  request.partition_epoch = epoch_query_mark;
  return request;
}

bool in_sync_set::enough() const {
  return static_cast<int64_t>(members_.size()) >= committed_.state.min_in_sync;
}

bool in_sync_set::is_short_of_space() const {
  auto is_full = [this](node_id node) { return node != self_ && has(committed_.full, node); };
  if (std::ranges::none_of(committed_.full, is_full)) return false;
  return std::ssize(members_) - std::ranges::count_if(members_, is_full) < needed();
}

offset in_sync_set::cleaned_by_all(offset own) const {
  for (auto& [node, follower] : followers_)
    own = std::min(own, follower.compacted_end);
  return own;
}

std::optional<offset> in_sync_set::durable_end(offset own) const {
  if (!enough()) return std::nullopt;
  auto low = own;
  for (auto node : counted_)
    low = std::min(low, followers_.at(node).durable_end);
  return low;
}

std::optional<offset> in_sync_set::log_start() const {
  if (!enough()) return std::nullopt;
  offset low{std::numeric_limits<int64_t>::max()};
  for (auto node : counted_)
    low = std::min(low, followers_.at(node).log_start);
  return low;
}

// An election must not choose a replica that has lost what it once reported, so it leaves the set at once.
bool in_sync_set::lost_records(node_id node) const {
  auto& follower = followers_.at(node);
  return follower.reported && follower.durable_end < follower.owed;
}

bool in_sync_set::lags(node_id node, offset own_end, duration lag_max, instant now) const {
  auto& follower = followers_.at(node);
  if (follower.fetched && follower.durable_end >= own_end) return false;
  return now - follower.caught_up >= lag_max;
}

bool in_sync_set::admissible(node_id node, offset log_start, offset needed) const {
  auto found = followers_.find(node);
  if (found == followers_.end()) return false;
  auto& follower = found->second;
  auto life = committed_.lives.find(node);
  return follower.fetched && follower.durable_end >= std::max(needed, follower.owed)
         && follower.log_start >= log_start && life != committed_.lives.end()
         && life->second == follower.life;
}

std::vector<node_id> in_sync_set::wanted(offset log_start, offset needed, offset own_end, duration lag_max,
                                         instant now, bool& swap) const {
  std::vector<node_id> out;
  auto& state = committed_.state;
  out.reserve(state.replicas.size());
  // A follower that lags already would have to leave again at once.
  auto joins = [&](node_id node) {
    if (enough() && has(committed_.full, node)) return false; // the controller would take it out again
    return reaches(node) && admissible(node, log_start, needed) && !lags(node, own_end, lag_max, now);
  };
  // An isolated leader's proposal would arrive when the cut is over, and a successor needs the other members.
  const bool keeps_unreachable = links_.isolated || successor(own_end, lag_max, now).has_value();
  for (auto node : members_)
    if (node == self_
        || (alive(node) && (reaches(node) || keeps_unreachable) && !lost_records(node)
            && !lags(node, own_end, lag_max, now)))
      out.push_back(node);
  for (auto node : state.replicas)
    if (!has(members_, node) && node != self_ && joins(node)) out.push_back(node);
  // The end of a move: all that were added have caught up, and take the places of those that go.
  swap = !state.adding.empty() && std::all_of(state.adding.begin(), state.adding.end(), joins);
  if (state.adding.empty() && !state.removing.empty()) {
    auto staying = std::ranges::count_if(out, [&](node_id node) { return !has(state.removing, node); });
    swap = static_cast<size_t>(staying) >= in_sync_after_removal(state);
  }
  if (swap) {
    for (auto node : state.adding)
      if (!has(out, node)) out.push_back(node);
    std::erase_if(out, [&](node_id node) { return has(state.removing, node); });
  }
  std::sort(out.begin(), out.end());
  return out;
}

std::optional<change_in_sync_request> in_sync_set::propose(offset log_start, offset high_watermark,
                                                           offset own_end, duration lag_max, instant now) {
  if (proposal_ || followers_.empty()) return std::nullopt;
  // The usual case, after each report: all replicas are members and keep up, and none moves.
  const auto& state = committed_.state;
  const auto keeps_up = [&](const auto& entry) {
    const auto node = entry.first;
    return has(members_, node) && alive(node) && reaches(node) && !lost_records(node)
           && !lags(node, own_end, lag_max, now);
  };
  if (state.adding.empty() && state.removing.empty()
      && std::all_of(followers_.begin(), followers_.end(), keeps_up))
    return std::nullopt;
  bool swap = false;
  auto next = wanted(log_start, std::max(high_watermark, begin_), own_end, lag_max, now, swap);
  if (next == members_ && !swap) return std::nullopt;
  return open_proposal(next, swap);
}

change_in_sync_request in_sync_set::propose_hand_over() {
  PESSOA_ASSERT(!proposal_ && can_spare_leader());
  auto others = members_;
  std::erase(others, self_);
  return open_proposal(others, false);
}

// Only this node's links are known. Those between the others are assumed to work.
std::optional<node_id> in_sync_set::successor(offset own_end, duration lag_max, instant now) const {
  if (links_.unreachable.empty() || links_.isolated || hand_overs_left_ == 0) return std::nullopt;
  int living = 1, reached = 1;
  for (auto node : committed_.state.replicas) {
    if (node == self_ || !alive(node)) continue;
    ++living;
    if (reaches(node)) ++reached;
  }
  if (reached >= needed()) return std::nullopt;
  std::optional<node_id> beyond_the_cut;
  for (auto node : members_) {
    if (node == self_ || !alive(node) || lost_records(node) || lags(node, own_end, lag_max, now)) continue;
    if (reaches(node) && living >= needed()) return node;
    if (!beyond_the_cut && living - 1 >= needed()) beyond_the_cut = node; // it cannot count on this node
  }
  return beyond_the_cut;
}

std::optional<change_in_sync_request> in_sync_set::propose_successor(offset own_end, duration lag_max,
                                                                     instant now) {
  PESSOA_ASSERT(!proposal_);
  auto next = successor(own_end, lag_max, now);
  if (!next) return std::nullopt;
  --hand_overs_left_;
  if (!reaches(*next) && can_spare_leader()) return propose_hand_over();
  // The unchanged set, with the successor first (docs/internals/protocols/replication.md).
  auto order = members_;
  std::erase(order, *next);
  order.insert(order.begin(), *next);
  return open_proposal(order, false);
}

std::optional<instant> in_sync_set::cut_off_from(offset own_end) const {
  if (!links_.isolated || followers_.empty()) return std::nullopt;
  if (!enough()) return instant::min();
  std::optional<instant> first;
  for (auto node : counted_) {
    if (!reaches(node) || links_.presumed_fenced) return instant::min();
    auto& member = followers_.at(node);
    if (member.fetched && member.durable_end >= own_end) continue;
    first = std::min(first.value_or(instant::max()), member.caught_up + isolated_lag_max);
  }
  return first;
}

change_in_sync_request in_sync_set::open_proposal(const std::vector<node_id>& next, bool swap) {
  auto life_of = [&](node_id node) {
    auto known = committed_.lives.find(node);
    return member_life{node, known == committed_.lives.end() ? incarnation{} : known->second};
  };
  change_in_sync_request request;
  request.key = key_;
  request.leader = life_of(self_);
  request.epoch = epoch_;
  request.partition_epoch = committed_.state.partition_epoch;
  for (auto node : next)
    request.isr.push_back(life_of(node));
  request.swap = swap;
  proposal_ = request;
  for (auto node : next)
    if (node != self_ && !has(counted_, node)) counted_.push_back(node);
  return request;
}

std::optional<instant> in_sync_set::next_deadline(offset own_end, duration lag_max) const {
  std::optional<instant> first;
  if (proposal_) return first;
  for (auto node : members_) {
    if (node == self_) continue;
    auto& follower = followers_.at(node);
    if (follower.fetched && follower.durable_end >= own_end) continue;
    auto due = follower.caught_up + lag_max;
    if (!first || due < *first) first = due;
  }
  return first;
}

} // namespace pessoa::protocol
