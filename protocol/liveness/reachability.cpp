#include "protocol/liveness/reachability.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::protocol {

void reachability_tracker::link_changed(node_id node, bool up, instant now) {
  if (up)
    down_since_.erase(node);
  else
    down_since_.try_emplace(node, now);
}

bool reachability_tracker::update(node_id controller, const std::vector<node_id>& voters, instant now) {
  auto is_down = [this](node_id node) { return down_since_.contains(node); };
  const bool has_controller = controller != node_id{-1} && !is_down(controller);
  if (has_controller || !any_link_down())
    no_controller_since_.reset();
  else if (!no_controller_since_)
    no_controller_since_ = now;

  const auto distance = 6 * round_trip_;
  reachability next;
  if (no_controller_since_) {
    // Without links to a majority of the voters there is no election to wait for.
    const bool no_majority =
        !voters.empty() && 2 * std::ranges::count_if(voters, is_down) >= std::ssize(voters);
    next.isolated =
        no_majority || current_.isolated || now - *no_controller_since_ >= election_grace + distance;
    if (no_majority) no_majority_at_ = now;
    next.presumed_fenced =
        now - std::max(*no_controller_since_, no_majority_at_) >= presume_fenced_after + distance;
  }
  for (const auto& [node, since] : down_since_)
    if (next.isolated || current_.unreachable.contains(node)
        || (has_controller && now - since >= fencing_grace + distance))
      next.unreachable.insert(node);
  if (next == current_) return false;
  current_ = std::move(next);
  led_.clear();
  return true;
}

} // namespace pessoa::protocol
