// The leading controller's work as nodes come and go: voters, balancing, and handing its own role over.
#include "actors/controller/controller_state.hpp"

#include "actors/type_ids.hpp"
#include "protocol/metadata/balance.hpp"
#include "protocol/raft/voter_choice.hpp"

namespace pessoa::actors {

namespace {

// Nothing is decided during a hand-over, so one that fails is not repeated at once.
constexpr duration hand_over_interval = std::chrono::seconds{5};

} // namespace

std::set<node_id> controller_state::lost_nodes() const {
  auto out = leases_->lost(image_, now());
  for (const auto& [id, node] : image_.nodes()) {
    if (env_->time->wall() < node.marks.kept_until) out.erase(id);
    if (node.marks.lost) out.insert(id);
  }
  return out;
}

quorum_state controller_state::quorum() const {
  quorum_state out{raft().term(), raft().committed_end(), {}};
  for (const auto& [id, node] : image_.nodes()) {
    const voter who{id, node.registration.directory};
    out.members.push_back({id, who.directory, protocol::is_voter(raft().voters(), who),
                           raft().known_end(id).value_or(no_offset)});
  }
  return out;
}

controller_state::records controller_state::change_voters() {
  if (!raft().may_change_voters()) return {};
  const auto lost = lost_nodes();
  protocol::voter_candidates candidates;
  candidates.controller = env_->self;
  for (const auto& [id, node] : image_.nodes()) {
    auto end = raft().known_end(id);
    if (!node.fenced && leases_->is_alive(node) && end && *end >= raft().committed_end())
      candidates.ready.push_back({id, node.registration.directory});
  }
  // Raft's voters may name a node that has never registered.
  for (const auto& who : raft().voters().voters)
    if (lost.contains(who.node)
        || (image_.find_node(who.node) == nullptr && leases_->is_lost(who.node, now())))
      candidates.gone.push_back(who);
  protocol::complete_from(image_, candidates);
  auto better = protocol::better_voters(raft().voters().voters, candidates);
  if (!better) return {};
  std::string names;
  for (const auto& who : *better)
    names += (names.empty() ? "" : ", ") + std::to_string(who.node.value());
  env_->log->info("controller", "the voters on the metadata log are now nodes " + names);
  return {voters_changed{*better, raft().voters().voters}};
}

bool controller_state::may_balance() const {
  return env_->balance && !image_.move_settings().paused && timers_.may_balance(now());
}

controller_state::records controller_state::balance_load() {
  if (!may_balance() || !env_->balances_load) return {};
  return loads_.balance(image_, leases_->alive(image_), timers_.unreliable(now()), now(), env_->time->wall());
}

controller_state::records controller_state::balance() {
  if (!may_balance()) return {};
  balanced state{due_.last_change(), leases_->alive(image_), timers_.unreliable(now())};
  if (balanced_ == state) return {};
  auto out = protocol::balance_replicas(image_, state.alive);
  if (out.empty()) out = protocol::balance_leaders(image_, state.alive, state.unreliable);
  if (out.empty()) balanced_ = std::move(state);
  return out;
}

bool controller_state::is_balancing() {
  if (!env_->balance || image_.move_settings().paused || image_.nodes().size() < 2) return false;
  timers_.look(image_, now());
  return !timers_.may_balance(now()) || !balance().empty();
}

void controller_state::give_up_role() {
  auto should_not_lead = [](const protocol::node_state& node) {
    return node.marks.drained || node.marks.leaving;
  };
  const auto* own = image_.find_node(env_->self);
  if (own == nullptr || !should_not_lead(*own) || now() < next_hand_over_ || !readings_.empty()) return;
  next_hand_over_ = now() + hand_over_interval;
  std::set<node_id> excluded;
  for (const auto& [id, node] : image_.nodes())
    if (should_not_lead(node) || node.fenced) excluded.insert(id);
  react(consensus_->hand_over(excluded));
}

} // namespace pessoa::actors
