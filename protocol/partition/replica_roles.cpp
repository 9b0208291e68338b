#include "protocol/partition/replica_roles.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::protocol {

namespace {

constexpr duration candidacy_backoff_min = std::chrono::seconds{1};
constexpr duration candidacy_backoff_max = std::chrono::seconds{4};

} // namespace

replica_roles::step replica_roles::assign(const role_assignment& role, bool following, instant now) {
  // A registration whose answer was lost is made twice, and the leader admits only the newer incarnation.
  bool rejoined = false;
  if (auto known = role.lives.find(self_); known != role.lives.end())
    rejoined = std::exchange(incarnation_, known->second) != known->second;
  const auto& state = role.state;
  if (state.epoch >= epoch_) {
    // A removed replica may be added again within an epoch.
    const bool member = contains(state.replicas, self_) || contains(state.adding, self_);
    if (std::exchange(member_, member) != member) rejoined = true;
    in_sync_ = contains(state.isr, self_);
    replicated_ = state.replicas.size() > 1;
  }
  if (pending_) {
    if (state.epoch >= pending_->state.epoch) pending_ = role;
    return step::change_role;
  }
  if (state.epoch < epoch_) return step::none;
  if (state.epoch > epoch_ || (following && rejoined)) {
    pending_ = role;
    return step::change_role;
  }
  if (!rejoined || !candidacy_due_) return step::update_role;
  candidacy_due_ = now;
  return step::stand_again;
}

std::optional<role_assignment> replica_roles::begin_pending(instant now) {
  if (!pending_) return std::nullopt;
  const auto leader = pending_->state.leader;
  const bool leaderless = leader == node_id{-1};
  // A follower names its incarnation, which is not known before this node's registration is applied.
  if (leader != self_ && !leaderless && incarnation_ == incarnation{}) return std::nullopt;
  epoch_ = pending_->state.epoch;
  ++roles_begun_;
  candidacy_due_ = leaderless && member_ ? std::optional{now} : std::nullopt;
  candidacy_backoff_ = candidacy_backoff_min;
  return std::exchange(pending_, std::nullopt);
}

void replica_roles::candidacy_sent(instant now) {
  candidacy_due_ = now + candidacy_backoff_;
  candidacy_backoff_ = std::min(2 * candidacy_backoff_, candidacy_backoff_max);
}

} // namespace pessoa::protocol
