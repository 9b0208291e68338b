// A cluster at the newest feature level whose leaders end every step of a move when the test says so.
#pragma once

#include "protocol/metadata/balance.hpp"
#include "protocol/metadata/maintenance_rules.hpp"
#include "schema/feature_level.hpp"
#include "tests/protocol/in_sync_fixture.hpp"

namespace pessoa::protocol {

struct moves_fixture : in_sync_fixture {
  explicit moves_fixture(int32_t nodes, const std::vector<std::string>& racks = {}) {
    must(cluster_created{cluster_id{raw_id(9)}, "test"});
    for (int32_t id = 1; id <= nodes; ++id)
      join(id, racks.empty() ? "" : racks.at(static_cast<size_t>(id - 1)));
    if (image.feature_level() < newest_feature_level) must(feature_level_raised{newest_feature_level});
  }

  void join(int32_t id, const std::string& rack = "", const std::string& peer = "") {
    auto record = node_record(id);
    record.feature_level = newest_feature_level;
    record.rack = rack;
    if (!peer.empty()) record.peer = peer;
    must(register_node(record, image, &back));
    back.insert(node_id{id});
  }
  void kill(int32_t id) {
    back.erase(node_id{id});
    commit(fence(node_id{id}, image));
  }
  // One partition named "log", which log() returns.
  void place(std::initializer_list<int32_t> replicas) {
    auto record = topic_record(1, "log", {{nodes_of(replicas)}});
    record.wanted_replicas = static_cast<int16_t>(replicas.size());
    must(record);
    key = {record.topic, partition_id{0}};
  }

  // Nodes 1 to 3 vote, and the living ones are caught up.
  decision operate(const controller_request& request) {
    controller_view view{&said, {leader_epoch{1}, offset{100}, {}}, timestamp{1'000}};
    for (const auto& [id, node] : image.nodes())
      view.quorum.members.push_back({id, {}, id <= node_id{3}, back.contains(id) ? offset{100} : no_offset});
    auto decided = decide(request, image, random, &back, view);
    commit(decided.records);
    return decided;
  }
  decision move_to(std::initializer_list<int32_t> target) {
    return operate(move_partition_request{"log", partition_id{0}, move_partition_request::action::move,
                                          nodes_of(target)});
  }

  // The leader's proposal that ends the partition's step.
  change_in_sync_request end_of_step(const partition_key& of) {
    const auto& now = *image.find(of);
    change_in_sync_request out{of, life(now.leader.value()), now.epoch, now.partition_epoch, {}, true};
    for (const auto* nodes : {&now.isr, &now.adding})
      for (auto node : *nodes)
        if (!contains(now.removing, node)) out.isr.push_back(life(node.value()));
    return out;
  }
  [[nodiscard]] std::vector<partition_key> running_steps() const {
    std::vector<partition_key> out;
    for (const auto& [id, topic] : image.topics())
      for (size_t i = 0; i < topic.partitions.size(); ++i)
        if (!topic.partitions[i].adding.empty() || !topic.partitions[i].removing.empty())
          out.push_back({id, partition_id{static_cast<int32_t>(i)}});
    return out;
  }

  // The controller's next portion of work; whether it had any.
  bool tick(const std::set<node_id>& lost = {}) {
    auto records = look_after(image, back, random, said, lost);
    if (records.empty()) records = balance_replicas(image, back);
    if (records.empty()) records = balance_leaders(image, back, {});
    if (records.empty()) records = release_nodes(image, everybody());
    commit(records);
    std::erase_if(back, [&](node_id node) { return image.find_node(node) == nullptr; });
    return !records.empty();
  }
  // Until nobody has anything to write. Returns the number of steps.
  size_t settle(const std::set<node_id>& lost = {}) {
    size_t steps = 0;
    for (int round = 0; round < 2'000; ++round) {
      if (tick(lost)) continue;
      const auto before = steps;
      for (const auto& of : running_steps())
        if (ask(end_of_step(of)).refused.code == ec::none) ++steps;
      if (steps == before) return steps;
    }
    FAIL("the controller does not come to rest");
    return steps;
  }

  // The largest count of a node minus the smallest.
  [[nodiscard]] size_t spread(size_t node_load::*count) const {
    std::vector<size_t> counts;
    for (const auto& [id, node] : image.nodes())
      counts.push_back(image.load(id).*count);
    return std::ranges::max(counts) - std::ranges::min(counts);
  }
};

} // namespace pessoa::protocol
