#include "services/connect/runtime/cut_placement.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

constexpr duration check_pause = std::chrono::seconds{3};

} // namespace

void cut_placement::take_up(const std::vector<client::group_position>& partitions) {
  for (const auto& each : partitions)
    assigned_.insert(each.at);
  place();
}

void cut_placement::give_up(const std::vector<client::topic_partition>& partitions) {
  for (const auto& at : partitions)
    assigned_.erase(at);
  place();
}

routine<void> cut_placement::follow_cuts() {
  auto& cluster = context_.cluster;
  for (;;) {
    share_->is_placement_outdated = false;
    PESSOA_AWAIT(auto found, find_partitions_with_cuts(cluster, context_.of().topics));
    if (!found) cluster.note_trouble(found.error().message);
    if (found && *found != owners_) {
      owners_ = std::move(*found);
      subscribe();
      place();
    }
    for (const auto until = cluster.now() + check_pause;
         cluster.now() < until && !share_->is_placement_outdated;)
      PESSOA_AWAIT_CHECK(cluster.yield(until - cluster.now()));
  }
}

void cut_placement::subscribe() {
  auto topics = context_.of().topics;
  for (const auto& [owner, partitions] : *owners_)
    std::erase_if(topics, [&](const auto& name) { return partitions.contains({name, 0}); });
  share_->topics_without_cuts = topics;
  if (!owners_->empty()) topics.push_back(state_topic_of(context_.of().name));
  context_.cluster.core()->loop().post(
      [group = context_.group.shared_from_this(), topics] { group->subscribe(topics); });
}

// The assignment may still be that of an earlier subscription.
void cut_placement::place() {
  PESSOA_ASSERT(owners_.has_value(), context_.of().name);
  const auto before = std::exchange(tasks_, {});
  for (const auto& at : assigned_)
    if (std::ranges::contains(share_->topics_without_cuts, at.topic)) tasks_[at] = nullptr;
  if (!assigned_.contains({state_topic_of(context_.of().name), 0})) return;
  for (const auto& [owner, partitions] : *owners_) {
    const auto first = before.find(*partitions.begin());
    auto steps = first != before.end() ? first->second : nullptr;
    if (!steps || steps->owner() != owner || steps->partitions() != partitions)
      steps = std::make_shared<cut_steps>(context_, share_, owner, partitions);
    for (const auto& at : partitions)
      tasks_[at] = steps;
  }
}

} // namespace pessoa::connect
