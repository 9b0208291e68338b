#include "connect/command/description.hpp"

#include "client/worker/remedy.hpp"
#include "client/worker/topic_access.hpp"
#include "connect/command/config_file.hpp"
#include "schema/topic_config.hpp"

namespace pessoa::connect {

result<description> describe_connector(const client::cluster& cluster, const std::string& name) {
  const auto missing =
      client::with_remedy(ec::not_found, "no connector " + pessoa::quoted(name) + " has run on this cluster",
                          "pessoa connect status lists them");
  if (!is_connector_name(name)) return missing;
  const auto topic = cluster.topic(state_topic_of(name));
  if (!topic) return topic.error().code == ec::unknown_topic ? missing : topic.error();
  description out;
  PESSOA_CHECK(
      read_partition(cluster, {topic->name, 0}, [&](const auto& record) { return out.state.apply(record); }));
  if (out.state.type.starts_with("source")) out.source_tasks = static_cast<int32_t>(topic->partitions.size());
  auto group = client::admin{cluster}.describe_group(topic->name);
  if (!group && group.error().code != ec::not_found) return group.error();
  if (group) out.group = std::move(*group);
  return out;
}

} // namespace pessoa::connect
