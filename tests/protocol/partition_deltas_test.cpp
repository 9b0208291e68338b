// One record for all partitions of a node that is fenced or returns. The oracle is a cluster of feature level 4, which writes the
// whole state of each partition.
#include "protocol/metadata/partition_deltas.hpp"

#include "protocol/metadata/partition_draft.hpp"
#include "schema/feature_level.hpp"
#include "tests/protocol/moves_fixture.hpp"

using namespace pessoa;
using namespace pessoa::protocol;

namespace {

struct cluster_of_level : metadata_fixture {
  cluster_of_level(int32_t level, int32_t nodes) {
    must(cluster_created{cluster_id{raw_id(9)}, "test"});
    for (int32_t id = 1; id <= nodes; ++id) {
      auto record = node_record(id);
      record.feature_level = level;
      must(register_node(record, image));
    }
    REQUIRE(image.feature_level() == level);
    for (int32_t replicas = 1; replicas <= nodes; ++replicas)
      create("t" + std::to_string(replicas), 4, replicas);
  }

  // The same seed gives the same events at both levels.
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

TEST_CASE("deltas: they leave every partition as whole records do", "[protocol][controller][model]") {
  const auto seed = GENERATE(range(1, 31));
  INFO("seed " << seed);
  cluster_of_level whole{feature_level_4, 1 + seed % 5};
  cluster_of_level compact{feature_level_5, 1 + seed % 5};
  seeded_random whole_dice{static_cast<uint64_t>(seed)};
  seeded_random compact_dice{static_cast<uint64_t>(seed)};
  for (int step = 0; step < 150; ++step) {
    whole.take_random_event(whole_dice);
    compact.take_random_event(compact_dice);
    REQUIRE(compact.image.topics() == whole.image.topics());
  }
  CHECK(compact.image.last() < whole.image.last());
}

TEST_CASE("deltas: a fence is two records from feature level 5 on, and older nodes never see one",
          "[protocol][controller]") {
  const auto is_delta = [](const auto& record) { return std::holds_alternative<partitions_changed>(record); };
  const auto whole = fence(node_id{2}, cluster_of_level{feature_level_4, 3}.image);
  const auto compact = fence(node_id{2}, cluster_of_level{feature_level_5, 3}.image);
  CHECK(std::ranges::none_of(whole, is_delta));
  REQUIRE(compact.size() == 2);
  CHECK(is_delta(compact.front()));
  CHECK(count_changed_partitions(whole) == whole.size() - 1);
  CHECK(count_changed_partitions(compact) == whole.size() - 1);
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
