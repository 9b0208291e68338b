#include "actors/queue/routed_cluster.hpp"

#include "schema/internal_topics.hpp"

namespace pessoa::actors {

void routed_cluster::look(const environment& env) {
  env_ = &env;
  routes_ = env.routes->load();
}

routed_cluster::leadership routed_cluster::find(const partition_key& partition) const {
  using protocol::queue_error;
  const auto* topic = routes_->find(partition.topic);
  if (topic == nullptr) return {queue_error::unknown_topic_id};
  const auto* route = topic->find(partition.index);
  if (route == nullptr || is_internal_topic(topic->name)) return {queue_error::unknown_partition};
  if (route->local == nullptr || route->leader != env_->self || route->offline
      || topic->restore.refuses_consumers() || routes_->cut_off(*route))
    return {queue_error::not_leader};
  return {queue_error::none, route->epoch, static_cast<int32_t>(topic->partitions.size())};
}

offset routed_cluster::log_start(const partition_key& partition) const {
  const auto offsets = env_->offsets_of_leaders.find(partition);
  return offsets ? offsets->log_start : offset{0};
}

std::string routed_cluster::name_of(const topic_id& topic) const {
  const auto* found = routes_->find(topic);
  return found != nullptr ? found->name : std::string{};
}

bool routed_cluster::has_due_times(const topic_id& topic) const {
  const auto* found = routes_->find(topic);
  return found != nullptr && found->config.index_due;
}

bool routed_cluster::serves_committed_only(const topic_id& topic) const {
  const auto* found = routes_->find(topic);
  return found != nullptr && found->config.ownership.committed_only;
}

result<topic_id> routed_cluster::dead_letter_target(const std::string& name) const {
  const auto* topic = routes_->find(name);
  if (topic == nullptr)
    return error{ec::unknown_topic, "there is no topic " + pessoa::quoted(name) + "; create it"};
  if (topic->config.compacts())
    return error{ec::invalid_config,
                 "topic " + pessoa::quoted(name) + " is compacted; set its cleanup.policy to delete"};
  if (const auto& owner = topic->config.ownership.owner; !owner.empty())
    return error{ec::invalid_config, owned_by(name, owner).message};
  if (topic->config.index_keys && topic->partitions.size() > 1)
    return error{ec::invalid_config,
                 "topic " + pessoa::quoted(name)
                     + " has index.keys, which refuses letters in its first partition; set index.keys=false"};
  return topic->id;
}

} // namespace pessoa::actors
