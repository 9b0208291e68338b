// The controller looks only at partitions that are due. The oracle is a look at all of them.
#include "protocol/metadata/due_partitions.hpp"

#include "tests/protocol/moves_fixture.hpp"

using namespace pessoa;
using namespace pessoa::protocol;

namespace {

struct due_fixture : moves_fixture {
  using moves_fixture::moves_fixture;

  void apply(const metadata_records& records) {
    for (const auto& record : records) {
      due.note_record(record, image);
      REQUIRE(take(record).ok());
    }
    REQUIRE(find_overlooked_work(image, due).value_or("") == "");
  }
  void request(const controller_request& what) { apply(decide(what, image, random, &back).records); }
  metadata_records look() { return look_after(image, back, random, said, lost, {}, {}, &due); }
  size_t count_visits() {
    size_t visits = 0;
    auto copy = due;
    copy.visit(image, [&](const topic_state& /*topic*/, size_t /*index*/) {
      ++visits;
      return due_partitions::verdict::settled;
    });
    return visits;
  }
  void admit(const partition_key& of, node_id node) {
    const auto& now = *image.find(of);
    if (now.leader == node_id{-1} || !contains(now.replicas, node) || contains(now.isr, node)) return;
    change_in_sync_request change{of, life(now.leader.value()), now.epoch, now.partition_epoch, {}, false};
    for (const auto member : now.replicas)
      if (member == node || contains(now.isr, member)) change.isr.push_back(life(member.value()));
    request(change);
  }

  int32_t draw(size_t below) { return static_cast<int32_t>(random.below(below)); }
  void take_random_event() {
    const node_id node{1 + draw(image.nodes().size())};
    const auto name = "t" + std::to_string(draw(3));
    const auto* topic = image.find(name);
    if (topic == nullptr) return request(create_topic_request{name, 1 + draw(4), 1 + draw(3), {}});
    const partition_key of{topic->id, partition_id{draw(topic->partitions.size())}};
    auto marks = image.find_node(node)->marks;
    switch (draw(14)) {
    case 0:
      back.erase(node);
      if (draw(2) == 0) lost.insert(node);
      return apply(fence(node, image));
    case 1:
    case 2:
      back.insert(node);
      lost.erase(node);
      return apply(unfence(node, image));
    case 3:
      marks.full = draw(4) == 0;
      marks.drained = draw(4) == 0;
      return apply({node_marked{node, marks}});
    case 4:
      if (draw(4) == 0) request(delete_topic_request{name, std::nullopt});
      return;
    case 5:
      return apply({topic_replicas_changed{topic->id, static_cast<int16_t>(1 + draw(3))}});
    case 6:
      return request(move_partition_request{name, of.index, move_partition_request::action::move, {node}});
    case 7:
    case 8:
      for (const auto& moving : running_steps())
        if (image.find(moving)->leader != node_id{-1}) request(end_of_step(moving));
      return;
    default:
      admit(of, node);
    }
  }

  due_partitions due;
  std::set<node_id> lost;
};

} // namespace

TEST_CASE("due partitions: a look at them decides what a look at all would",
          "[protocol][controller][model]") {
  const auto seed = GENERATE(range(1, 31));
  INFO("seed " << seed);
  due_fixture cluster{4};
  cluster.random = seeded_random{static_cast<uint64_t>(seed)};
  size_t decided = 0;
  for (int step = 0; step < 300; ++step) {
    cluster.take_random_event();
    const auto records = cluster.look();
    REQUIRE(records == look_after(cluster.image, cluster.back, cluster.random, cluster.said, cluster.lost));
    decided += records.size();
    if (cluster.draw(4) > 0) cluster.apply(records); // a proposal may be lost
  }
  CHECK(decided > 0);
}

TEST_CASE("due partitions: idle ones are not visited, also while a node is down", "[protocol][controller]") {
  due_fixture cluster{3};
  cluster.request(create_topic_request{"idle", 300, 3, {}});
  REQUIRE(cluster.look().empty());
  const auto last_change = cluster.due.last_change();
  cluster.request(allocate_producer_ids_request{node_id{1}});
  CHECK(cluster.count_visits() == 0);
  CHECK_FALSE(cluster.due.are_moves_due());
  CHECK(cluster.due.last_change() == last_change);

  cluster.request(create_topic_request{"new", 2, 3, {}});
  CHECK(cluster.count_visits() == 2);
  cluster.back.erase(node_id{3});
  cluster.apply(fence(node_id{3}, cluster.image));
  CHECK(cluster.count_visits() == 302);
  REQUIRE(cluster.look().empty());
  CHECK(cluster.count_visits() == 0);
}

TEST_CASE("due partitions: leaderships return in portions, and none is forgotten", "[protocol][controller]") {
  due_fixture cluster{3};
  cluster.request(create_topic_request{"log", 360, 3, {}});
  const auto id = cluster.image.find("log")->id;
  cluster.apply(fence(node_id{3}, cluster.image));
  cluster.apply(unfence(node_id{3}, cluster.image));
  for (int32_t i = 0; i < 360; ++i)
    cluster.admit({id, partition_id{i}}, node_id{3});
  for (const size_t portion : {50U, 50U, 20U, 0U}) {
    const auto records = cluster.look();
    CHECK(records.size() == portion);
    cluster.apply(records);
  }
  CHECK(cluster.image.load(node_id{3}).leaders == 120);
  CHECK(cluster.count_visits() == 0);
}

TEST_CASE("due partitions: a look makes a bounded proposal, and the next goes on", "[protocol][controller]") {
  due_fixture cluster{3};
  cluster.request(create_topic_request{"log", 1500, 3, {}});
  cluster.request(mark_disk_request{cluster.life(3), true, true});
  for (const size_t portion : {1000U, 500U, 0U}) {
    const auto records = cluster.look();
    CHECK(records.size() == portion);
    cluster.apply(records);
  }
}
