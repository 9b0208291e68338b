// One record for all partitions of a node that is fenced or returns. The oracle is the record with the
// whole state of a partition.
#include "protocol/metadata/partition_deltas.hpp"

#include "protocol/metadata/partition_draft.hpp"
#include "tests/protocol/moves_fixture.hpp"

using namespace pessoa;
using namespace pessoa::protocol;

namespace {

struct drawn_cluster : metadata_fixture {
  explicit drawn_cluster(int32_t nodes) {
    form(nodes);
    for (int32_t replicas = 1; replicas <= nodes; ++replicas)
      create("t" + std::to_string(replicas), 4, replicas);
  }

  void take_random_event(seeded_random& dice) {
    const node_id node{1 + static_cast<int32_t>(dice.below(image.nodes().size()))};
    std::vector<node_id> avoided;
    if (dice.below(3) == 0) avoided.emplace_back(1 + static_cast<int32_t>(dice.below(image.nodes().size())));
    auto registration = image.find_node(node)->registration;
    ++registration.process;
    registration.starts += dice.below(4) == 0 ? 0 : 1;
    switch (dice.below(6)) {
    case 0:
      return must(result<metadata_records>{fence(node, image, avoided)});
    case 1:
      return must(result<metadata_records>{unfence(node, image)});
    case 2:
      return must(leave({node, image.find_node(node)->life}, image, avoided));
    case 3:
      return must(register_node(registration, image, nullptr, avoided));
    default:
      admit_everywhere(node);
    }
  }

  void admit_everywhere(node_id node) {
    if (image.find_node(node)->fenced) return;
    metadata_records out;
    for (const auto& [id, topic] : image.topics())
      for (size_t i = 0; i < topic.partitions.size(); ++i) {
        auto isr = topic.partitions[i].isr;
        if (!contains(topic.partitions[i].replicas, node) || contains(isr, node)) continue;
        partition_draft draft{topic, i, living_nodes{image}};
        isr.push_back(node);
        draft.set_in_sync(std::move(isr));
        if (draft.state().leader == node_id{-1}) draft.elect_any();
        out.emplace_back(draft.record());
      }
    must(result<metadata_records>{out});
  }
};

} // namespace

TEST_CASE("deltas: they leave every partition as its draft has it", "[protocol][controller][model]") {
  const auto seed = GENERATE(range(1, 31));
  INFO("seed " << seed);
  drawn_cluster cluster{1 + seed % 5};
  seeded_random dice{static_cast<uint64_t>(seed)};
  for (int step = 0; step < 150; ++step) {
    cluster.take_random_event(dice);
    const node_id node{1 + static_cast<int32_t>(dice.below(cluster.image.nodes().size()))};
    for (const auto& [id, topic] : cluster.image.topics())
      for (size_t i = 0; i < topic.partitions.size(); ++i) {
        auto state = topic.partitions[i];
        if (!contains(state.replicas, node)) continue;
        partition_draft draft{topic, i, living_nodes{cluster.image}};
        if (dice.below(2) == 0)
          draft.doubt(node, dice.below(2) == 0);
        else if (contains(state.isr, node))
          draft.remove_from_in_sync(node);
        if (state.leader == node || state.leader == node_id{-1}) draft.elect_any();
        if (!draft.changed()) continue;
        apply_delta(state, delta_between(state, draft.state()));
        REQUIRE(state == state_of(draft.record()));
      }
  }
}

TEST_CASE("deltas: a record with one contradiction changes no partition", "[protocol][metadata]") {
  moves_fixture cluster{3};
  const partition_assignment all{nodes_of({1, 2, 3})};
  const auto created = topic_record(1, "log", {all, all});
  cluster.must(created);
  const partitions_changed::entry valid{{created.topic, partition_id{0}}, {1, true, 0b001}};
  const partition_key second{created.topic, partition_id{1}};
  const std::vector<partitions_changed::entry> contradictions{
      valid,                                        // twice
      {{created.topic, partition_id{2}}, {0}},      // no such partition
      {second, {3, true}},                          // no such leader
      {second, {-2, true}},                         // likewise
      {second, {0, false, 0b1000}},                 // no such replica
      {second, {1, false}},                         // two leaders in one epoch
      {second, {0, true, 0b001}},                   // the leader is not in sync
      {second, {0, false, 0, 0b010}},               // eligible and in sync
      {second, {0, false, 0b010, 0, 0b010}},        // suspect and not eligible
      {second, {0, false, 0b010, 0b010, 0, 0b010}}, // stale and not suspect
  };
  for (const auto& entry : contradictions)
    cluster.must_refuse(partitions_changed{{valid, entry}});
  cluster.must(partitions_changed{{valid}});
  const auto& now = *cluster.image.find(valid.key);
  CHECK(now.leader == node_id{2});
  CHECK(now.epoch == leader_epoch{1});
  CHECK(now.partition_epoch == 1);
  CHECK(now.isr == nodes_of({2, 3}));
}
