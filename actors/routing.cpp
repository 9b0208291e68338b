#include "actors/routing.hpp"

#include <algorithm>

namespace pessoa::actors {

const partition_route* topic_route::find(partition_id index) const {
  auto at = static_cast<size_t>(index.value());
  return at < partitions.size() ? &partitions[at] : nullptr;
}

const topic_route* routing_snapshot::find(const topic_id& id) const {
  auto found = topics.find(id);
  return found == topics.end() ? nullptr : found->second.get();
}

const topic_route* routing_snapshot::find(std::string_view name) const {
  auto found = by_name.find(name);
  return found == by_name.end() ? nullptr : find(found->second);
}

result<const topic_route*> routing_snapshot::topic_named(const std::string& name) const {
  if (auto* found = find(name)) return found;
  return error{ec::unknown_topic, "there is no topic " + pessoa::quoted(name)};
}

const partition_route* routing_snapshot::find_partition(const partition_key& key) const {
  auto* topic = find(key.topic);
  return topic != nullptr ? topic->find(key.index) : nullptr;
}

bool routing_snapshot::cut_off(const partition_route& partition) const {
  if (!links.isolated || partition.local == nullptr || partition.replicas.size() < 2) return false;
  if (links.presumed_fenced && partition.isr.size() > 1) return true;
  return std::ssize(partition.isr) < partition.min_in_sync
         || std::ranges::any_of(partition.isr,
                                [this](node_id node) { return links.unreachable.contains(node); });
}

std::set<std::string> routing_snapshot::racks_of(const topic_route& topic, partition_id partition) const {
  std::set<std::string> out;
  auto index = static_cast<size_t>(partition.value());
  if (index >= topic.partitions.size()) return out;
  for (auto replica : topic.partitions[index].replicas)
    if (auto node = nodes.find(replica); node != nodes.end()) out.insert(node->second.registration.rack);
  out.erase("");
  return out;
}

routing_table::routing_table() : current_(std::make_shared<const routing_snapshot>()) {}

std::shared_ptr<const routing_snapshot> routing_table::load() const {
  std::lock_guard guard{mutex_};
  return current_;
}

void routing_table::publish(std::shared_ptr<const routing_snapshot> next) {
  std::lock_guard guard{mutex_};
  PESSOA_ASSERT(next->index >= current_->index, next->index, current_->index);
  current_ = std::move(next);
}

void routing_table::clear() {
  auto empty = std::make_shared<const routing_snapshot>();
  std::lock_guard guard{mutex_};
  current_.swap(empty);
}

void routing_table::set_link_broken(node_id node, std::optional<instant> at) {
  std::lock_guard guard{mutex_};
  if (at)
    broken_links_[node] = *at;
  else
    broken_links_.erase(node);
}

std::map<node_id, instant> routing_table::broken_links() const {
  std::lock_guard guard{mutex_};
  return broken_links_;
}

} // namespace pessoa::actors
