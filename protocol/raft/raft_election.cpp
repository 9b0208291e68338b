// Elections: pre-vote, vote, and when a node holds on to the leader that it has (chapters 3.4, 4.2.3, 9.6).
#include "protocol/raft/raft.hpp"

#include <algorithm>

namespace pessoa::protocol {

std::optional<instant> raft::draw_deadline(instant now) {
  // An observer never stands. But it forgets a silent leader, which may have stepped down with its link still up.
  if (!may_stand()) return leader_ ? std::optional{now + settings_.election_max} : std::nullopt;
  auto spread = static_cast<uint64_t>((settings_.election_max - settings_.election_min).count());
  auto shortest = settings_.election_min;
  if (!leader_) {
    const auto elections = std::max(1, term().value() - log_.last_term().value());
    shortest = std::min(shortest, (shortest - settings_.election_slack) * elections);
  }
  return now + shortest + duration{static_cast<int64_t>(random_.below(spread + 1))};
}

// If the link to the leader is down, there is no live leader, even if it was heard a moment ago.
bool raft::has_live_leader(instant now) const {
  if (leads()) return true;
  if (!leader_ || now - leader_heard_ >= settings_.election_min) return false;
  auto peer = peers_.find(*leader_);
  return peer == peers_.end() || peer->second.linked;
}

peer::vote_request raft::pre_vote_request() const {
  return {.term = term() + 1, .last_term = log_.last_term(), .log_end = log_.end(), .pre = true};
}

void raft::ask_whether(instant now) {
  election_deadline_ = draw_deadline(now);
  if (!may_stand()) return;
  role_ = role::asking;
  votes_ = {self_.node};
  asking_since_ = now;
  ask_again(now);
  count_votes(now); // a majority alone, since the voters have changed
}

void raft::ask_again(instant now) {
  ask_again_at_ = now + settings_.ask_again;
  ask_voters(pre_vote_request());
}

void raft::ask_voters(const peer::vote_request& request) {
  std::set<node_id> asked{self_.node};
  for (auto* voters : {&log_.voters().voters, &log_.voters().leaving})
    for (auto& who : *voters)
      if (!votes_.contains(who.node) && asked.insert(who.node).second) send_when_durable(who.node, request);
}

void raft::stand(reason why, instant now) {
  adopt(term() + 1);
  vote_.given = self_;
  role_ = role::candidate;
  votes_.clear(); // its own counts when it is on disk
  election_deadline_ = draw_deadline(now);
  ask_voters({.term = term(),
              .last_term = log_.last_term(),
              .log_end = log_.end(),
              .transfer = why == reason::transfer});
}

void raft::count_own_vote(instant now) {
  if (role_ != role::candidate || !vote_is_durable()) return;
  votes_.insert(self_.node);
  count_votes(now);
}

void raft::count_votes(instant now) {
  bool enough = is_majority(log_.voters(), [&](const voter& who) {
    return votes_.contains(who.node) && is_meant(who, identity(who.node));
  });
  if (!enough) return;
  auto agrees = [&](const voter& who) { return votes_.contains(who.node); };
  const bool unanimous = std::all_of(log_.voters().voters.begin(), log_.voters().voters.end(), agrees);
  if (role_ == role::asking && !unanimous && all_voters_until_ && now < *all_voters_until_) return;
  if (role_ == role::asking)
    stand(reason::no_leader, now);
  else if (role_ == role::candidate)
    lead(now);
}

void raft::handle(node_id from, const peer::vote_request& m, instant now) {
  auto refuse = [&] {
    send_when_durable(from, peer::vote_answer{.term = term(), .pre = m.pre, .granted = false});
  };
  bool has_enough =
      m.last_term > log_.last_term() || (m.last_term == log_.last_term() && m.log_end >= log_.end());
  // Voters hold on to a live leader, so that a node that cannot hear it does not disturb the others (failures
  // C12).
  if (recovering_ || (!m.transfer && has_live_leader(now))) return refuse();
  if (m.pre) {
    if (m.term <= term() || !has_enough) return refuse();
    // Nodes that lose the leader at the same moment would split the votes: for a moment the lowest of equals
    // goes first.
    bool equal = m.last_term == log_.last_term() && m.log_end == log_.end();
    if (role_ == role::asking && equal && self_.node < from
        && now - asking_since_ < 2 * settings_.ask_again) {
      refuse();
      if (!votes_.contains(from))
        send_when_durable(from, pre_vote_request()); // it has lost the leader too, by now
      return;
    }
    // Changes nothing here (failures C13).
    return send_when_durable(from, peer::vote_answer{.term = m.term, .pre = true, .granted = true});
  }
  if (m.term < term()) return refuse();
  if (m.term > term()) follow(m.term, now);
  auto candidate = identity(from);
  if (!has_enough || (vote_.given && *vote_.given != candidate)) return refuse();
  if (!vote_.given) {
    vote_.given = candidate;
    ++vote_changes_;
  }
  election_deadline_ = draw_deadline(now);
  send_when_durable(from, peer::vote_answer{.term = term(), .granted = true});
}

void raft::handle(node_id from, const peer::vote_answer& m, instant now) {
  if (!m.granted) {
    if (m.term <= term()) return;
    if (role_ != role::asking) return follow(m.term, now);
    adopt(m.term); // and asks for the one after it, without another wait
    votes_ = {self_.node};
    return ask_again(now);
  }
  bool awaited =
      m.pre ? role_ == role::asking && m.term == term() + 1 : role_ == role::candidate && m.term == term();
  if (!awaited) return;
  votes_.insert(from);
  count_votes(now);
}

void raft::handle(node_id from, const peer::take_over& m, instant now) {
  if (m.term != term() || leader_ != from || !may_stand()) return;
  lose_leader("node " + in_words(from) + " handed over", now);
  stand(reason::transfer, now);
}

} // namespace pessoa::protocol
