#include "services/registry/store/topic_guards.hpp"

#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"
#include "services/registry/store/store_log.hpp"

#include "pessoa/admin.hpp"
#include "pessoa/threads.hpp"

#include <algorithm>

namespace pessoa::registry {

namespace {

using namespace std::chrono_literals;

std::optional<schema_guard> guard_in(const client::topic_info& topic, const guarded_part& part) {
  const auto found = topic.config.find(part.setting());
  if (found == topic.config.end()) return std::nullopt;
  const auto guard = schema_guard::parse(found->first, found->second);
  return guard ? std::optional{*guard} : std::nullopt;
}

// Each node answers from the metadata by which it checks batches, so each is asked on a connection of its own.
bool node_has(const client::cluster& cluster, const client::node_info& node, const guarded_part& part,
              const std::optional<schema_guard>& wanted) {
  auto settings = cluster.settings();
  if (!settings.set_all({{"bootstrap.servers", node.rpc},
                         {"cluster.id", cluster.id()},
                         {"bootstrap.wait.ms", "0"},
                         {"socket.connection.setup.timeout.ms", "1000"},
                         {"default.api.timeout.ms", "1000"}}))
    return false;
  const auto direct = cluster.node() == node.id ? cluster : client::cluster::connect(settings);
  if (!direct) return false;
  const auto topic = direct->topic(part.topic);
  if (!topic || direct->node() != node.id) return false;
  const auto present = guard_in(*topic, part);
  return present == wanted || (present && wanted && present->revision > wanted->revision);
}

} // namespace

std::optional<guarded_part> guarded_part::of_subject(const std::string& subject) {
  const bool keys = subject.ends_with("-key");
  if (!keys && !subject.ends_with("-value")) return std::nullopt;
  auto topic = subject.substr(0, subject.rfind('-'));
  if (!check_topic_name(topic)) return std::nullopt;
  return guarded_part{std::move(topic), keys};
}

client::result<std::optional<schema_guard>> topic_guards::read(const guarded_part& part) const {
  PESSOA_TRY(const auto topic, cluster_.topic(part.topic));
  return guard_in(topic, part);
}

client::result<void> topic_guards::check_right(const guarded_part& part) const {
  const auto unchanged = client::admin{cluster_}.alter_topic({part.topic, {}, {}});
  if (unchanged || unchanged.error().code == ec::unknown_result) return {};
  return unchanged.error();
}

client::result<void> topic_guards::write(const guarded_part& part,
                                         const std::optional<schema_guard>& guard) const {
  PESSOA_CHECK(
      client::admin{cluster_}.alter_topic({part.topic, {}, {{part.setting(), guard ? guard->text() : ""}}}));
  return {};
}

// A node that comes to lead later has applied the setting before that. The other nodes are asked too, without insisting,
// so that the registries that are connected to them see the guard.
client::result<void> topic_guards::await_nodes(const guarded_part& part,
                                               const std::optional<schema_guard>& guard) {
  std::vector<int32_t> confirmed;
  const auto deadline = now() + api_timeout(cluster_);
  for (int round = 0;; ++round, sleep_for(20ms)) {
    PESSOA_TRY(const auto topic, cluster_.topic(part.topic));
    const auto key = topic.id + part.setting();
    if (const std::lock_guard lock{mutex_}; awaited_.contains(key) && awaited_.at(key) == guard) return {};
    PESSOA_TRY(const auto info, cluster_.info());
    std::optional<int32_t> late;
    for (const auto& node : info.nodes) {
      const bool leads = std::ranges::count(topic.partitions, node.id, &client::partition_info::leader) > 0;
      if (std::ranges::count(confirmed, node.id) > 0 || (!leads && (node.state != "up" || round > 2)))
        continue;
      if (node_has(cluster_, node, part, guard))
        confirmed.push_back(node.id);
      else if (leads || round < 2)
        late = node.id;
    }
    if (!late) {
      const std::lock_guard lock{mutex_};
      awaited_.erase(key);
      if (guard) awaited_.emplace(key, *guard);
      return {};
    }
    if (round >= 2 && now() >= deadline)
      return {ec::timed_out, joined("node ", *late, " has not confirmed ", part.setting())};
  }
}

} // namespace pessoa::registry
