// Replicas and leaders spread over the nodes, and then stay.
#include "protocol/metadata/move_planner.hpp"
#include "protocol/metadata/node_timers.hpp"
#include "tests/protocol/moves_fixture.hpp"

using namespace pessoa;
using namespace pessoa::protocol;
using namespace std::chrono_literals;

TEST_CASE("balance: twelve partitions follow from one node to three and to four", "[protocol][moves]") {
  moves_fixture f{1};
  f.create("orders", 12);
  f.join(2);
  f.join(3);
  f.settle();
  for (auto node : nodes_of({1, 2, 3}))
    CHECK(f.image.load(node) == node_load{4, 12});
  f.join(4);
  CHECK(f.settle() == 9); // no copy beyond the new node's share
  for (auto node : nodes_of({1, 2, 3, 4}))
    CHECK(f.image.load(node) == node_load{3, 9});
}

TEST_CASE("balance: random layouts converge, and then no record is written", "[protocol][moves]") {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    INFO("seed " << seed);
    seeded_random random{seed};
    const auto nodes = static_cast<int32_t>(3 + random.below(7));
    moves_fixture f{nodes};
    const auto topics = 1 + random.below(5);
    const auto replicas = 1 + random.below(3);
    for (uint64_t t = 1; t <= topics; ++t) {
      std::vector<partition_assignment> partitions(1 + random.below(12));
      for (auto& partition : partitions)
        while (partition.replicas.size() < replicas)
          if (node_id node{static_cast<int32_t>(1 + random.below(static_cast<uint64_t>(nodes)))};
              !contains(partition.replicas, node))
            partition.replicas.push_back(node);
      auto record = topic_record(static_cast<uint8_t>(t), "t" + std::to_string(t), partitions);
      record.wanted_replicas = static_cast<int16_t>(replicas);
      f.must(record);
    }
    f.settle();
    CHECK(f.spread(&node_load::replicas) <= 1);
    CHECK(f.spread(&node_load::leaders) <= 1);
    CHECK_FALSE(f.tick());
  }
}

TEST_CASE("balance: new topics are placed so that hardly a replica has to move", "[protocol][moves]") {
  for (int32_t nodes = 2; nodes <= 9; ++nodes) {
    moves_fixture f{nodes};
    for (const int32_t partitions : {1, 5, 5, 8, 3, 12, 1, 7, 50}) {
      INFO(nodes << " nodes, " << partitions << " partitions");
      f.create("t" + std::to_string(f.image.topics().size()), partitions);
      CHECK(f.settle() <= (partitions == 1 ? 1U : 0U)); // a sole leader is chosen by the count of leaders
    }
  }
}

TEST_CASE("balance: racks come before counts", "[protocol][moves]") {
  moves_fixture f{4, {"a", "a", "a", "b"}};
  auto record = topic_record(1, "orders", {{nodes_of({1, 2})}, {nodes_of({2, 3})}, {nodes_of({3, 1})}});
  record.wanted_replicas = 2;
  f.must(record);
  f.settle();
  CHECK(f.image.load(node_id{4}).replicas == 3);
  for (auto node : nodes_of({1, 2, 3}))
    CHECK(f.image.load(node).replicas == 1);
}

TEST_CASE("balance: pinned partitions are counted and left alone", "[protocol][moves]") {
  moves_fixture f{2};
  create_topic_request pinned{"pinned"};
  pinned.assignment.assign(4, {nodes_of({1})});
  REQUIRE(f.operate(pinned).refused.code == ec::none);
  CHECK(f.settle() == 0);
  CHECK(f.image.load(node_id{1}).replicas == 4);
  for (const auto* name : {"a", "b", "c", "d"})
    f.create(name, 1, 1);
  f.settle();
  CHECK(f.image.load(node_id{2}).replicas == 4);
}

TEST_CASE("balance: a node that is down keeps its share until it is lost", "[protocol][moves]") {
  moves_fixture f{4};
  f.create("orders", 8);
  f.settle();
  f.kill(4);
  CHECK(f.settle() == 0);
  CHECK(f.image.load(node_id{4}).replicas == 6);
  CHECK(f.settle({node_id{4}}) == 6);
  CHECK(f.image.load(node_id{4}).replicas == 0);
}

TEST_CASE("balance: it leaves steps free for repairs", "[protocol][moves]") {
  moves_fixture f{3};
  f.create("orders", 100);
  f.join(4);
  for (int i = 0; i < 100 && f.tick(); ++i) {
  }
  CHECK(f.running_steps().size() == balance_steps_max);
}

TEST_CASE("balance: it waits for the last join, and a flapping node for its leaderships",
          "[protocol][moves]") {
  moves_fixture f{3};
  node_timers timers;
  const instant start = instant{} + 1h;
  timers.look(f.image, start);
  f.join(4);
  timers.look(f.image, start + 1s);
  CHECK_FALSE(timers.may_balance(start + 2s));
  CHECK(timers.may_balance(start + 3s));

  for (auto at : {10s, 20s}) {
    timers.note_fenced(node_id{2}, start + at);
    timers.look(f.image, start + at);
    CHECK(timers.flapping(start + at).empty());
  }
  timers.note_fenced(node_id{2}, start + 30s);
  timers.look(f.image, start + 30s);
  CHECK(timers.flapping(start + 89s) == std::set{node_id{2}});
  CHECK(timers.flapping(start + 91s).empty());
}
