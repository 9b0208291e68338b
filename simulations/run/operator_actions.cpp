#include "simulations/run/operator_actions.hpp"

#include "actors/environment.hpp"
#include "actors/messages.hpp"
#include "schema/base/joined.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <set>
#include <string_view>

namespace pessoa::sim {

namespace {

constexpr int32_t usual_replicas = 3;
// A leader that has handed over for its links is left out of balancing for ten minutes, and so long may an election wait.
constexpr world_time settle_max = 14 * 60 * second;
constexpr world_time quiet_span = 20 * second;

template <class T>
void shuffle_all(std::vector<T>& items, random_source& random) {
  for (auto i = items.size(); i > 1; --i)
    std::swap(items[i - 1], items[random.below(i)]);
}

// Racks come before counts: replicas are even within each rack only, and leaders only without a leader rack.
std::optional<std::string> imbalance(const actors::routing_snapshot& routes) {
  const bool has_leader_rack =
      std::ranges::any_of(routes.nodes,
                          [](auto& node) { return !node.second.registration.leader_rack.empty(); })
      || std::ranges::any_of(routes.topics,
                             [](auto& topic) { return !topic.second->config.leader_rack.empty(); });
  for (const auto& [id, node] : routes.nodes)
    for (const auto& [other_id, other] : routes.nodes) {
      if (node.registration.rack == other.registration.rack && node.load.replicas > other.load.replicas + 1)
        return joined("node ", id, " has ", node.load.replicas, " replicas, and node ", other_id, " has ",
                      other.load.replicas);
      if (!has_leader_rack && node.load.leaders > other.load.leaders + 1)
        return joined("node ", id, " has ", node.load.leaders, " leaders, and node ", other_id, " has ",
                      other.load.leaders);
    }
  return std::nullopt;
}

// A node gets no leaderships for an hour after its disk was full. A restart ends that hour.
void restart_low_nodes(world& of, const actors::routing_snapshot& routes, std::set<node_id>& restarted) {
  for (auto& node : of.nodes()) {
    const auto known = node.ready() ? routes.nodes.find(node.id()) : routes.nodes.end();
    if (known == routes.nodes.end() || !known->second.marks.low || known->second.marks.full) continue;
    if (!restarted.insert(node.id()).second) continue;
    of.say(node.name() + " is told to stop, because its disk was full");
    node.stop();
  }
}

// The controller no longer counts a replica whose log has failed as one that has all committed records.
bool may_fail_a_log(const fault_choice& fault) {
  constexpr std::array<std::string_view, 9> kinds{"write_error", "sync_error", "remove_error",
                                                  "read_error",  "full_disk",  "rot",
                                                  "rot_on_read", "lost_write", "misdirected_write"};
  return std::ranges::count(kinds, fault.kind) > 0;
}

// Whether some in-sync set is too small without the node, which would therefore stay eligible after its death.
bool is_needed_in_sync(node_id node, const actors::routing_snapshot& routes) {
  for (const auto& [id, topic] : routes.topics)
    for (const auto& partition : topic->partitions) {
      const auto others = std::ssize(partition.isr) - std::ranges::count(partition.isr, node);
      if (protocol::contains(partition.replicas, node) && others < partition.min_in_sync) return true;
    }
  return false;
}

} // namespace

bool has_empty_node(world& of) {
  return std::ranges::any_of(of.nodes(),
                             [](const auto& node) { return !node.retired() && node.id() < node_id{0}; });
}

bool takes_requests(const node_place& node) {
  return node.ready() && !node.life()->paused() && node.environment()->ask_controller;
}

void send_to_controller(node_place& node, controller_request request) {
  auto command = std::make_shared<actors::controller_command>();
  command->what = std::move(request);
  command->reply = actors::make_responder<controller_outcome>([](const result<controller_outcome>&) {});
  node.life()->loop().enter([&] { node.environment()->ask_controller(std::move(command)); });
}

void operator_actions::begin(world_time calm) {
  calm_ = calm;
  removal_begins_ = between(random_, world_.now(), std::max(world_.now(), calm - 2 * second));
  for (auto& node : world_.nodes())
    leaving_.push_back(&node);
  shuffle_all(leaving_, random_);
  leaving_.resize(static_cast<size_t>(what_.leaving));
  act();
}

void operator_actions::act() {
  if (auto routes = newest_routes()) {
    if (world_.now() >= removal_begins_) remove_nodes(*routes);
    if (world_.now() >= calm_)
      undo(*routes);
    else if (what_.operators > 0 && !routes->topics.empty())
      act_at_random(*routes);
  }
  // Faults that take a copy wait for a whole cluster, which a busy operator never leaves.
  const int64_t pause_ms_max = what_.loses_copies() && world_.now() < calm_ ? 3000 : 800;
  world_.time().after(between(random_, 20, pause_ms_max) * millisecond, [this] { act(); });
}

void operator_actions::act_at_random(const actors::routing_snapshot& routes) {
  using action = move_partition_request::action;
  std::vector<const actors::topic_route*> topics;
  for (const auto& [id, topic] : routes.topics)
    topics.push_back(topic.get());
  const auto& topic = *topics[random_.below(topics.size())];
  const partition_id partition{static_cast<int32_t>(random_.below(topic.partitions.size()))};
  std::vector<node_id> nodes;
  for (const auto& [id, node] : routes.nodes)
    nodes.push_back(id);
  shuffle_all(nodes, random_);
  // With fewer than three replicas, a node that is removed dead may take the only eligible copy with it.
  const auto size = what_.loses_copies()
                        ? usual_replicas
                        : static_cast<int32_t>(between(random_, what_.leaving > 0 ? usual_replicas : 1, 4));
  switch (random_.below(10)) {
  case 0:
    return send(move_partition_request{topic.name, partition, action::cancel});
  case 1:
    return send(move_partition_request{topic.name, partition, action::unpin});
  case 2:
    return send(alter_topic_request{.name = topic.name, .replicas = size});
  case 3:
    return send(drain_node_request{nodes.front(), random_.below(2) == 0, random_.below(4) == 0});
  case 4:
    return send(configure_moves_request{random_.below(3) == 0, uint64_t{16} << between(random_, 10, 20)});
  case 5:
    return send(elect_leader_request{topic.name, partition});
  default:
    nodes.resize(std::min(nodes.size(), static_cast<size_t>(size)));
    return send(move_partition_request{topic.name, partition, action::move, nodes});
  }
}

void operator_actions::remove_nodes(const actors::routing_snapshot& routes) {
  std::vector<node_id> unmarked;
  for (auto* node : leaving_) {
    // The first node is the --join address of the others.
    if (node == &world_.nodes().front() && !node->retired() && has_empty_node(world_)) continue;
    const auto known = routes.nodes.find(node->id());
    if (known != routes.nodes.end() && !known->second.marks.leaving) unmarked.push_back(node->id());
    if (node->retired()) continue;
    // In half of the seeds the first dies for good, if the others keep a majority and a copy of everything.
    // A voter with a damaged metadata log does not count until it has caught up.
    // If the last log in sync fails while a dead node is eligible, the partition waits for that node or an unclean election.
    const bool may_hold_last_copy =
        std::ranges::any_of(what_.faults, may_fail_a_log) && is_needed_in_sync(node->id(), routes);
    const bool dies = node == leaving_.front() && world_.seed() % 2 == 0 && what_.joining == 0
                      && !what_.loses_copies() && what_.nodes - what_.leaving >= usual_replicas
                      && routes.voters.size() >= 3 && !may_hold_last_copy
                      && std::ranges::count(what_.faults, "metadata_damage", &fault_choice::kind) == 0;
    if (!dies && !(protocol::contains(routes.removed_nodes, node->id()) && random_.below(4) == 0)) continue;
    world_.say_fault(node->name() + " is switched off for good");
    node->retire();
  }
  if (unmarked.empty()) return;
  world_.say("an operator asks for the removal of node " + std::to_string(unmarked.front().value()));
  if (random_.below(2) == 0) unmarked.resize(1);
  send(remove_nodes_request{unmarked, what_.nodes - what_.leaving < 4 || what_.joining > 0});
}

void operator_actions::undo(const actors::routing_snapshot& routes) {
  if (const moves_configured usual; routes.move_settings != usual)
    send(configure_moves_request{usual.paused, usual.bytes_per_second});
  for (const auto& [id, node] : routes.nodes)
    if (node.marks.drained) send(drain_node_request{id, false});
  const auto replicas = std::min(usual_replicas, what_.nodes - what_.leaving);
  for (const auto& [id, topic] : routes.topics) {
    bool changed = topic->wanted_replicas != usual_replicas && topic->wanted_replicas != replicas;
    for (const auto& partition : topic->partitions)
      changed =
          changed || partition.pinned || (partition.move && partition.move->reason == move_reason::request);
    if (changed) send(alter_topic_request{.name = topic->name, .replicas = replicas});
  }
}

void operator_actions::send(controller_request request) {
  std::vector<node_place*> up;
  for (auto& node : world_.nodes())
    if (takes_requests(node)) up.push_back(&node);
  if (!up.empty()) send_to_controller(*up[random_.below(up.size())], std::move(request));
}

operator_actions::routes_ptr operator_actions::newest_routes() {
  routes_ptr newest;
  for (const auto& node : world_.nodes()) {
    if (!node.ready()) continue;
    auto routes = node.environment()->routes->load();
    if (newest == nullptr || routes->index > newest->index) newest = std::move(routes);
  }
  return newest;
}

std::optional<std::string> operator_actions::left_behind(const actors::routing_snapshot& routes) {
  for (const auto& node : world_.nodes()) {
    if (node.retired()) continue;
    const auto names = node.disk().names_in(node.settings().data + "/topics");
    for (const auto& [id, topic] : routes.topics)
      for (size_t i = 0; i < topic->partitions.size(); ++i)
        if (!protocol::contains(topic->partitions[i].replicas, node.id())
            && std::ranges::count(names, to_string(partition_key{id, partition_id{static_cast<int32_t>(i)}}))
                   > 0)
          return joined(node.name(), " keeps ", topic->name, "/", i, ", of which it has no replica");
  }
  return std::nullopt;
}

std::optional<std::string> operator_actions::unsettled() {
  const auto routes = newest_routes();
  if (routes == nullptr) return "no node is up";
  for (const auto* node : leaving_)
    if (!node->retired() || routes->nodes.contains(node->id())) return node->name() + " is not removed";
  const auto replicas = static_cast<size_t>(std::min(usual_replicas, what_.nodes - what_.leaving));
  for (const auto& [id, topic] : routes->topics)
    for (const auto& partition : topic->partitions)
      if (partition.move != nullptr || partition.pinned || partition.replicas.size() != replicas
          || partition.isr.size() != replicas || partition.leader != partition.replicas.front())
        return joined("a partition of ", topic->name, " is not at rest: node ", partition.leader, " leads, ",
                      partition.isr.size(), " of ", partition.replicas.size(), " replicas are in sync",
                      partition.move != nullptr ? ", it moves" : "",
                      partition.pinned ? ", it is pinned" : "");
  return left_behind(*routes);
}

void operator_actions::check_settled() {
  const auto deadline = world_.now() + settle_max;
  metadata_index index{-1};
  world_time quiet_since = 0;
  std::optional<std::string> moving, uneven;
  std::set<node_id> restarted;
  while (!world_.failed() && world_.now() < deadline) {
    if (const auto routes = newest_routes()) restart_low_nodes(world_, *routes, restarted);
    world_.run_until(world_.now() + second);
    moving = unsettled();
    if (moving) continue;
    const auto routes = newest_routes();
    uneven = imbalance(*routes);
    if (std::exchange(index, routes->index) != routes->index) quiet_since = world_.now();
    if (!uneven && world_.now() - quiet_since >= quiet_span) return;
  }
  if (moving) return world_.fail("moves_end", *moving);
  world_.fail("balancing_ends", uneven.value_or("metadata records are still written"));
}

} // namespace pessoa::sim
