#include "simulations/check/site_checks.hpp"

#include "actors/environment.hpp"
#include "actors/routing.hpp"
#include "schema/base/joined.hpp"
#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::sim::site_checks {

namespace {

// A leader that has handed over for its links is left out of balancing for ten minutes.
constexpr world_time return_max = 12 * 60 * second;
// A restart needs a cause: a fetch that was sent twice, or answers that were lost. Each fault leaves few behind.
constexpr uint64_t restarts_per_replica_max = 4;

std::shared_ptr<const actors::routing_snapshot> newest_routes_of(world& of) {
  std::shared_ptr<const actors::routing_snapshot> newest;
  for (const auto& node : of.nodes()) {
    if (!node.ready()) continue;
    auto routes = node.environment()->routes->load();
    if (newest == nullptr || routes->index > newest->index) newest = std::move(routes);
  }
  return newest;
}

std::optional<std::string> stray_leader(const actors::routing_snapshot& routes,
                                        const std::string& usual_rack) {
  for (const auto& [id, topic] : routes.topics) {
    const auto& rack = topic->config.leader_rack.empty() ? usual_rack : topic->config.leader_rack;
    if (rack.empty()) continue;
    const auto is_there = [&](node_id node) {
      return routes.nodes.contains(node) && routes.nodes.at(node).registration.rack == rack;
    };
    // A node gets no leaderships for an hour after its disk was full.
    const auto can_lead = [&](node_id node) { return is_there(node) && !routes.nodes.at(node).marks.low; };
    for (size_t i = 0; i < topic->partitions.size(); ++i) {
      const auto& partition = topic->partitions[i];
      if (!partition.pinned && !is_there(partition.leader)
          && std::ranges::any_of(partition.replicas, can_lead))
        return joined(topic->name, "/", i, " is led by node ", partition.leader, ", outside of rack ", rack);
    }
  }
  return std::nullopt;
}

bool is_disturbance(const actors::node_event& event) {
  using kind = actors::event_kind;
  return event.kind == kind::link_down || event.kind == kind::controller_elected || event.kind == kind::fenced
         || event.kind == kind::leaderless;
}

uint64_t pipeline_restarts() {
  const auto found = passed_probes().find("pipeline_restarted");
  return found == passed_probes().end() ? 0 : found->second;
}

} // namespace

void await_leaders(world& of) {
  if (!std::ranges::all_of(of.nodes(), [](const auto& node) { return node.settings().balance; })) return;
  const auto deadline = of.now() + return_max;
  while (!of.failed()) {
    const auto routes = newest_routes_of(of);
    const auto stray =
        routes ? stray_leader(*routes, of.nodes().front().settings().leader_rack) : "no node is up";
    if (!stray) return;
    if (of.now() >= deadline) return of.fail(leaders, *stray);
    of.run_until(of.now() + second);
  }
}

void watch_calm(world& of, world_time until) {
  struct watched {
    const node_place* node;
    std::shared_ptr<actors::event_log> events;
    uint64_t last;
  };
  std::vector<watched> all;
  for (const auto& node : of.nodes())
    if (node.ready()) all.push_back({&node, node.environment()->events, node.environment()->events->last()});
  while (of.now() < until && !of.failed()) {
    of.run_until(std::min(until, of.now() + second));
    for (auto& [node, events, last] : all)
      for (const auto& event : events->read(std::exchange(last, events->last())))
        if (is_disturbance(event)) return of.fail(quiet, "without a fault: " + describe(event, node->id()));
  }
}

pipeline_watch::pipeline_watch(world& of) : world_(of), restarts_before_(pipeline_restarts()) {}

void pipeline_watch::judge() const {
  const auto restarts = pipeline_restarts() - restarts_before_;
  const auto routes = restarts > 0 && !world_.failed() ? newest_routes_of(world_) : nullptr;
  if (routes == nullptr) return;
  uint64_t replicas = 0;
  for (const auto& [id, node] : routes->nodes)
    replicas += node.load.replicas;
  if (restarts > replicas * restarts_per_replica_max)
    world_.fail(pipelines,
                joined("since the faults, ", replicas, " replicas got data that did not continue their logs ",
                       restarts, " times"));
}

} // namespace pessoa::sim::site_checks
