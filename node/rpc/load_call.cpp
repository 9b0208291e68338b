#include "node/rpc/load_call.hpp"

#include "node/rpc/requests.hpp"
#include "node/rpc/translate.hpp"

#include <algorithm>
#include <cmath>

namespace pessoa::node {

namespace {

void write_load(const load_figures& load, wire::Load::Builder out) {
  const auto whole = [](double rate) { return static_cast<uint64_t>(std::llround(rate)); };
  out.setProduced(whole(load.recent.produced));
  out.setConsumed(whole(load.recent.consumed + load.recent.consumed_nearby));
  out.setReplicated(whole(load.recent.replicated));
  out.setStoredBytes(load.stored_bytes);
}

void write_node_loads(const load_report& report, const actors::routing_snapshot& routes,
                      wire::LoadReport::Builder out) {
  auto nodes = out.initNodes(static_cast<unsigned>(routes.nodes.size()));
  unsigned next = 0;
  for (const auto& [id, node] : routes.nodes) {
    auto entry = nodes[next++];
    entry.setNode(id.value());
    const auto found = std::ranges::find(report.nodes, id, &node_figures::node);
    if (found == report.nodes.end()) continue;
    write_load(found->load, entry.initLoad());
    entry.setFreeBytes(found->free_bytes);
  }
}

// This node may not know of the newest topics yet.
void write_cluster_load(load_report report, const actors::routing_snapshot& routes,
                        wire::LoadReport::Builder out) {
  write_node_loads(report, routes, out);
  std::erase_if(report.topics, [&routes](const auto& each) { return routes.find(each.topic) == nullptr; });
  auto topics = out.initTopics(static_cast<unsigned>(report.topics.size()));
  for (unsigned i = 0; i < topics.size(); ++i) {
    topics[i].setTopic(text(routes.find(report.topics[i].topic)->name));
    write_load(report.topics[i].load, topics[i].initLoad());
  }
  std::erase_if(report.partitions,
                [&routes](const auto& each) { return routes.find_partition(each.key) == nullptr; });
  auto partitions = out.initPartitions(static_cast<unsigned>(report.partitions.size()));
  for (unsigned i = 0; i < partitions.size(); ++i) {
    const auto& [key, load, is_too_heavy] = report.partitions[i];
    partitions[i].initAt().setTopic(text(routes.find(key.topic)->name));
    partitions[i].getAt().setPartition(key.index.value());
    partitions[i].setLeader(routes.find_partition(key)->leader.value());
    write_load(load, partitions[i].initLoad());
    partitions[i].setTooHeavy(is_too_heavy);
  }
}

} // namespace

kj::Promise<void> report_load(rpc_caller& caller,
                              capnp::CallContext<wire::Admin::LoadParams, wire::Admin::LoadResults> context) {
  return caller.to.operate(describe_load_request{})
      .then([context, &to = caller.to](result<controller_outcome> answer) mutable {
        if (!answer) return refuse(context, answer.error());
        write_cluster_load(std::move(answer->load), *to.routes(), context.getResults().initReport());
      });
}

} // namespace pessoa::node
