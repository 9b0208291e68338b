#include "protocol/metadata/partition_draft.hpp"

#include "schema/feature_level.hpp"

#include <algorithm>
#include <limits>

namespace pessoa::protocol {

// -- living nodes ---

living_nodes living_nodes::with(node_id arriving) const {
  auto out = *this;
  out.arriving_ = arriving;
  return out;
}

living_nodes living_nodes::without(node_id going) const {
  auto out = *this;
  out.going_ = going;
  return out;
}

living_nodes living_nodes::avoiding(std::span<const node_id> nodes) const {
  auto out = *this;
  out.avoided_ = nodes;
  return out;
}

bool living_nodes::operator()(node_id node) const {
  if (node == going_) return false;
  if (node == arriving_) return true;
  auto* known = image_->find_node(node);
  return known != nullptr && !known->fenced && (linked_ == nullptr || linked_->count(node) > 0);
}

bool living_nodes::is_drained(node_id node) const {
  auto* known = image_->find_node(node);
  return known != nullptr && known->marks.drained;
}

// -- the draft ---

partition_draft::partition_draft(const topic_state& topic, size_t index, living_nodes living)
    : topic_(topic.id), index_(static_cast<int32_t>(index)), living_(living),
      committed_(topic.partitions.at(index)), next_(committed_) {}

void partition_draft::set_in_sync(std::vector<node_id> isr, const std::vector<node_id>& lost) {
  auto& eligible = next_.eligible;
  for (auto member : next_.isr)
    if (!contains(isr, member) && !contains(eligible, member)) eligible.push_back(member);
  std::erase_if(eligible, [&](node_id node) { return contains(isr, node) || contains(lost, node); });
  next_.isr = std::move(isr);
  forget_overtaken();
}

void partition_draft::forget_overtaken() {
  if (next_.isr.size() >= static_cast<size_t>(next_.min_in_sync)) {
    // From now on records are acknowledged that the others have not.
    bool led = contains(next_.isr, next_.leader) && living_(next_.leader);
    std::erase_if(next_.eligible, [&](node_id node) { return led || !contains(next_.suspect, node); });
  }
  // Members in sync have proven their logs, and replicas that cannot be elected need no check.
  std::erase_if(next_.suspect, [&](node_id node) { return !contains(next_.eligible, node); });
  std::erase_if(next_.stale, [&](node_id node) { return !contains(next_.suspect, node); });
}

void partition_draft::remove_from_in_sync(node_id member) {
  auto isr = next_.isr;
  std::erase(isr, member);
  set_in_sync(std::move(isr));
}

void partition_draft::lose(node_id member) {
  auto isr = next_.isr;
  std::erase(isr, member);
  set_in_sync(std::move(isr), {member});
}

bool partition_draft::doubt(node_id member, bool stale) {
  if (!contains(next_.isr, member) && !contains(next_.eligible, member)) return false;
  if (!contains(next_.suspect, member)) next_.suspect.push_back(member);
  if (stale && !contains(next_.stale, member)) next_.stale.push_back(member);
  remove_from_in_sync(member);
  return true;
}

bool partition_draft::elect(node_id candidate) {
  if (!living_(candidate)) return false;
  if (!contains(next_.isr, candidate)) {
    if (!next_.isr.empty() || !contains(next_.eligible, candidate)) return false;
    // A suspect log must be compared with others, unless it is the only one. It is then elected once per
    // incarnation, so that a log that fails repeatedly is not elected repeatedly. A stale one reports its end first.
    bool only_one =
        next_.replicas.size() == 1 && living_.registers(candidate) && !contains(next_.stale, candidate);
    if (contains(next_.suspect, candidate) && !only_one) return false;
    set_in_sync({candidate});
  }
  next_.leader = candidate;
  forget_overtaken();
  raise_epoch();
  return true;
}

bool partition_draft::elect_best(node_id candidate, leader_epoch reported) {
  if (!living_(candidate) || !next_.isr.empty() || !contains(next_.replicas, candidate)) return false;
  set_in_sync({candidate});
  elect(candidate);
  raise_epoch_above(reported);
  return true;
}

void partition_draft::elect_unclean(node_id candidate, const log_tip& log, leader_epoch reported) {
  PESSOA_ASSERT(next_.leader == node_id{-1} && living_(candidate), topic_, index_, candidate);
  cancel_move();
  if (!contains(next_.replicas, candidate)) next_.replicas.front() = candidate;
  next_.isr = {candidate};
  next_.eligible = next_.suspect = next_.stale = {};
  next_.leader = candidate;
  raise_epoch();
  raise_epoch_above(reported);
  note_doubt(log, next_.epoch - 1);
}

void partition_draft::note_doubt(const log_tip& elected, leader_epoch all_up_to) {
  PESSOA_ASSERT(all_up_to < next_.epoch, all_up_to, next_.epoch);
  if (living_.feature_level() < level_with_safe_defaults) return;
  // A replica may have been away since before the election that this one replaces.
  next_.doubt = {next_.epoch, elected, std::max(next_.doubt.epoch, all_up_to + 1)};
}

bool partition_draft::elect_any() {
  const auto avoided = living_.avoided();
  for (auto candidate : next_.replicas)
    if (!living_.is_drained(candidate) && std::ranges::count(avoided, candidate) == 0 && elect(candidate))
      return true;
  for (auto candidate : avoided)
    if (!living_.is_drained(candidate) && elect(candidate)) return true;
  for (auto candidate : next_.replicas)
    if (elect(candidate)) return true;
  if (next_.leader != node_id{-1}) {
    next_.leader = node_id{-1};
    raise_epoch();
  }
  return false;
}

void partition_draft::raise_epoch() {
  PESSOA_ASSERT(next_.epoch.value() < std::numeric_limits<int32_t>::max(), topic_, index_);
  if (next_.epoch == committed_.epoch) ++next_.epoch; // one record, one new epoch
}

void partition_draft::raise_epoch_above(leader_epoch other) {
  next_.epoch = std::max(next_.epoch, other + 1);
}

void partition_draft::set_min_in_sync(int16_t count) {
  next_.min_in_sync = count;
  set_in_sync(next_.isr);
}

void partition_draft::swap(std::vector<node_id> isr, int16_t min_in_sync) {
  auto gone = std::exchange(next_.removing, {});
  auto come = std::exchange(next_.adding, {});
  // A new replica takes the place of the one that it replaces in the order, so that the preferred leader is
  // the one that was planned.
  for (auto& replica : next_.replicas) {
    if (!contains(gone, replica) || come.empty()) continue;
    replica = come.front();
    come.erase(come.begin());
  }
  std::erase_if(next_.replicas, [&](node_id node) { return contains(gone, node); });
  next_.replicas.insert(next_.replicas.end(), come.begin(), come.end());
  finish_move_if_reached();
  next_.min_in_sync = min_in_sync;
  set_in_sync(std::move(isr), gone);
  std::erase_if(next_.eligible, [&](node_id node) { return !contains(next_.replicas, node); });
  if (!contains(next_.isr, next_.leader))
    elect_any();
  else
    raise_epoch();
}

void partition_draft::prefer(node_id replica) {
  auto found = std::find(next_.replicas.begin(), next_.replicas.end(), replica);
  PESSOA_ASSERT(found != next_.replicas.end(), replica);
  std::rotate(next_.replicas.begin(), found, found + 1);
}

void partition_draft::plan(std::vector<node_id> adding, std::vector<node_id> removing) {
  next_.adding = std::move(adding);
  next_.removing = std::move(removing);
}

void partition_draft::drop_plan() {
  plan({}, {});
  raise_epoch(); // its half-made copy is deleted, and the next one begins empty
}

void partition_draft::set_target(std::vector<node_id> target, move_reason reason) {
  auto wanted = [&](node_id node) { return contains(target, node); };
  const bool too_small = next_.replicas.size() + next_.adding.size() - next_.removing.size()
                         < std::min(target.size(), next_.replicas.size());
  if (!std::ranges::all_of(next_.adding, wanted) || std::ranges::any_of(next_.removing, wanted) || too_small)
    drop_plan();
  next_.target = std::move(target);
  next_.reason = reason;
  finish_move_if_reached();
}

void partition_draft::cancel_move() {
  if (!next_.adding.empty() || !next_.removing.empty()) drop_plan();
  next_.target.clear();
  next_.reason = move_reason::none;
}

void partition_draft::finish_move_if_reached() {
  if (!std::ranges::is_permutation(next_.replicas, next_.target)) return;
  next_.replicas = std::exchange(next_.target, {});
  if (std::exchange(next_.reason, move_reason::none) == move_reason::request) next_.pinned = true;
}

partition_changed partition_draft::record() const {
  PESSOA_ASSERT(committed_.partition_epoch < std::numeric_limits<int32_t>::max(), topic_, index_);
  auto out = record_of({topic_, index_}, next_);
  out.partition_epoch = committed_.partition_epoch + 1;
  return out;
}

} // namespace pessoa::protocol
