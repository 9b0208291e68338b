#include "tools/dev/faults/targets.hpp"

#include "schema/base/murmur2.hpp"
#include "schema/internal_topics.hpp"
#include "schema/topic_config.hpp"
#include "services/program/values.hpp"

#include <fmt/format.h>
#include <pessoa/admin.hpp>

#include <thread>

namespace pessoa::dev {

namespace {

// An election may be under way, or the node that is asked may not have heard of a new topic yet.
constexpr std::chrono::seconds role_timeout{2};

error no_target(std::string why) { return {ec::not_found, std::move(why)}; }

// Connects when the first role is asked for, so that `node N` works while no node answers.
class role_finder {
public:
  role_finder(const dev_cluster& cluster, const std::set<int>& cut_off)
      : cluster_(cluster), cut_off_(cut_off) {}

  result<std::vector<dev_node>> nodes_of(const fault_target& who) {
    if (who.is == fault_target::role::all) return cluster_.nodes;
    if (who.is == fault_target::role::site) return nodes_at(who.name);
    const auto id = who.is == fault_target::role::node ? result<int>{who.number}
                                                       : repeated([&] { return holder_of(who); });
    if (!id) return no_target("there is no " + text_of(who) + ": " + id.error().message);
    for (auto& node : cluster_.nodes)
      if (node.id == *id) return std::vector{node};
    return no_such_node(cluster_, *id);
  }

  result<std::string> id_of_topic(const std::string& name) {
    PESSOA_TRY(auto topic, repeated([&] { return find_topic(name); }));
    return topic.id;
  }

private:
  [[nodiscard]] result<std::vector<dev_node>> nodes_at(const std::string& site) const {
    auto out = cluster_.nodes;
    std::erase_if(out, [&](const dev_node& node) { return cluster_.site_of(node) != site; });
    if (!out.empty()) return out;
    return no_target("there is no site " + pessoa::quoted(site) + ": "
                     + (cluster_.sites.empty() ? "start the cluster with --sites east,west,north"
                                               : "the sites are " + program::join(cluster_.sites, ", ")));
  }

  template <class Ask>
  auto repeated(Ask ask) -> decltype(ask()) {
    const auto deadline = std::chrono::steady_clock::now() + role_timeout;
    while (true) {
      auto answer = ask();
      if (answer || std::chrono::steady_clock::now() >= deadline) return answer;
      connection_.reset();
      std::this_thread::sleep_for(std::chrono::milliseconds{100});
    }
  }

  result<client::cluster> connection() {
    if (connection_) return *connection_;
    std::vector<std::string> connected, isolated;
    for (auto& node : cluster_.nodes)
      if (state_of(node.runs) == process_state::up)
        (cut_off_.contains(node.id) ? isolated : connected).push_back(node.at.rpc);
    if (connected.empty() && isolated.empty()) return no_target("no node is running");
    auto made = client::cluster::connect(dev_client_settings(
        cluster_, program::join(connected.empty() ? isolated : connected, ","), std::chrono::seconds{5}));
    if (!made) return no_target("no node answers: " + made.error().message);
    return connection_.emplace(*made);
  }

  result<client::topic_info> find_topic(const std::string& name) {
    PESSOA_TRY(auto cluster, connection());
    auto topics = cluster.topics();
    if (!topics) return no_target(topics.error().message);
    std::vector<std::string> names;
    for (auto& topic : *topics) {
      if (topic.name == name) return topic;
      if (!topic.name.starts_with("__")) names.push_back(topic.name);
    }
    return no_target(
        "the topic " + pessoa::quoted(name) + " does not exist; "
        + (names.empty() ? "'pessoa topic create' makes one" : "there are " + program::join(names, ", ")));
  }

  result<client::partition_info> partition_of(const fault_target& who) {
    if (who.is == fault_target::role::coordinator) {
      PESSOA_TRY(auto cluster, connection());
      if (auto group = client::admin{cluster}.describe_group(who.name);
          !group && group.error().code == ec::not_found)
        return no_target("the group " + pessoa::quoted(who.name) + " does not exist");
      auto offsets = cluster.topic(offsets_topic);
      if (!offsets) return no_target(offsets.error().message);
      const auto index =
          partition_of_key(as_bytes(who.name), static_cast<int32_t>(offsets->partitions.size()));
      return offsets->partitions[static_cast<size_t>(index.value())];
    }
    PESSOA_TRY(auto topic, find_topic(who.name));
    if (static_cast<size_t>(who.number) < topic.partitions.size())
      return topic.partitions[static_cast<size_t>(who.number)];
    return no_target(fmt::format("the last partition of {} is {}", who.name, topic.partitions.size() - 1));
  }

  result<int> holder_of(const fault_target& who) {
    if (who.is == fault_target::role::controller) {
      PESSOA_TRY(auto cluster, connection());
      auto info = cluster.info();
      if (!info) return no_target(info.error().message);
      if (info->controller < 0) return no_target("the nodes have not elected one");
      return info->controller;
    }
    PESSOA_TRY(auto partition, partition_of(who));
    if (partition.leader < 0) return no_target("the partition has no leader");
    if (who.is != fault_target::role::follower) return partition.leader;
    auto in_sync_first = partition.isr;
    in_sync_first.insert(in_sync_first.end(), partition.replicas.begin(), partition.replicas.end());
    std::erase(in_sync_first, partition.leader);
    if (in_sync_first.empty()) return no_target("the partition has only one replica");
    return in_sync_first.front();
  }

  const dev_cluster& cluster_;
  const std::set<int>& cut_off_;
  std::optional<client::cluster> connection_;
};

result<void> check_possible(const fault& what, const dev_cluster& cluster) {
  const auto refused = [&](std::string_view why) {
    return error{ec::invalid_argument, fmt::format("{} {}", name_of(what.kind), why)};
  };
  if (what.kind == fault_kind::bucket_down)
    return cluster.with_bucket
               ? result<void>{}
               : refused("needs the bucket in the cluster's directory, and this cluster has none: "
                         "'pessoa dev up --name NAME' starts a new one, without PESSOA_BUCKET");
  if (!is_signal(what.kind) && !cluster.with_faults)
    return refused(cluster.temporary
                       ? "needs a cluster with --faults: 'pessoa dev run --faults'"
                       : "needs a cluster with --faults: 'pessoa dev down', then 'pessoa dev up "
                         "--faults'; the data stays");
  if (is_link_fault(what.kind) && cluster.nodes.size() < 2)
    return refused("needs other nodes: start the cluster with -n 3, or 'pessoa dev add'");
  if (what.kind == fault_kind::drop_ack && !cluster.secret_file.empty())
    return refused("cannot see acknowledgements inside TLS: use a cluster without --secure");
  return {};
}

} // namespace

result<resolved_fault> resolve_fault(const fault& what, const dev_cluster& cluster,
                                     const std::set<int>& cut_off) {
  PESSOA_CHECK(check_possible(what, cluster));
  role_finder finder{cluster, cut_off};
  resolved_fault out{what};
  PESSOA_TRY(out.nodes, finder.nodes_of(what.who));
  if (is_link_fault(what.kind)) {
    PESSOA_TRY(out.other_ends, finder.nodes_of(what.to));
    if (out.nodes.size() == 1 && out.other_ends.size() == 1 && out.nodes[0].id == out.other_ends[0].id)
      return no_target(fmt::format("there is no such link: both ends are node {}", out.nodes[0].id));
  }
  if (!what.topic.empty()) {
    PESSOA_TRY(out.topic_id, finder.id_of_topic(what.topic));
  }
  return out;
}

} // namespace pessoa::dev
