// Leaders gather in the leader rack, leave with it, and return.
#include "protocol/metadata/leader_rack.hpp"

#include "protocol/metadata/node_rules.hpp"
#include "protocol/raft/voter_choice.hpp"
#include "tests/protocol/moves_fixture.hpp"

using namespace pessoa;
using namespace pessoa::protocol;

namespace {

// Nodes take the racks in turn: 1 and 4 are in the east.
struct sites_fixture : moves_fixture {
  explicit sites_fixture(int32_t nodes, const std::string& leader_rack = "east", size_t sites = 3)
      : moves_fixture(0), racks{"east", "west", "north"} {
    racks.resize(sites);
    for (int32_t id = 1; id <= nodes; ++id)
      start(id, leader_rack);
  }

  void start(int32_t id, const std::string& leader_rack = "east") {
    auto record = node_record(id);
    record.feature_level = newest_feature_level;
    record.rack = racks[static_cast<size_t>(id - 1) % racks.size()];
    record.leader_rack = leader_rack;
    must(register_node(record, image, &back));
    back.insert(node_id{id});
  }
  void set_rack(const std::string& topic, const std::string& rack) {
    must(alter_topic({.name = topic, .config = {{"leader.rack", rack}}}, image));
  }
  // The leaders take every living replica into their in-sync sets.
  void catch_up() {
    const auto before = image;
    for (const auto& [id, topic] : before.topics()) {
      for (size_t i = 0; i < topic.partitions.size(); ++i) {
        const auto& now = topic.partitions[i];
        change_in_sync_request request{{id, partition_id{static_cast<int32_t>(i)}},
                                       life(now.leader.value()),
                                       now.epoch,
                                       now.partition_epoch,
                                       {},
                                       false};
        request.isr.push_back(request.leader);
        for (const auto node : now.replicas)
          if (node != now.leader && back.contains(node)) request.isr.push_back(life(node.value()));
        REQUIRE(ask(request).refused.code == ec::none);
      }
    }
  }

  [[nodiscard]] const std::string& rack_of(node_id node) const {
    return image.find_node(node)->registration.rack;
  }
  [[nodiscard]] std::map<int32_t, int> leaders(const std::string& topic) const {
    std::map<int32_t, int> out;
    for (const auto& partition : image.find(topic)->partitions)
      ++out[partition.leader.value()];
    return out;
  }
  [[nodiscard]] bool comes_first(const std::string& topic, const std::string& rack) const {
    const auto is_there = [&](node_id node) { return rack_of(node) == rack; };
    return std::ranges::all_of(image.find(topic)->partitions, [&](const partition_state& partition) {
      return is_there(partition.leader) && std::ranges::is_partitioned(partition.replicas, is_there);
    });
  }

  std::vector<std::string> racks;
};

using led = std::map<int32_t, int>;

} // namespace

TEST_CASE("leader rack: the default is the one that most nodes name", "[protocol][sites]") {
  sites_fixture f{3, ""};
  CHECK(default_leader_rack(f.image.nodes()).empty());
  f.start(3, "west");
  CHECK(default_leader_rack(f.image.nodes()) == "west");
  f.start(1, "north");
  CHECK(default_leader_rack(f.image.nodes()) == "north");
  f.start(2, "west");
  CHECK(default_leader_rack(f.image.nodes()) == "west");
}

TEST_CASE("leader rack: new partitions are led there, evenly", "[protocol][sites]") {
  sites_fixture f{6};
  const auto replicas = GENERATE(1, 2, 3, 5);
  f.create("orders", 8, replicas);
  CHECK(f.leaders("orders") == led{{1, 4}, {4, 4}});
  f.must(alter_topic({.name = "orders", .partitions = 12}, f.image));
  CHECK(f.comes_first("orders", "east"));
  f.must(create_topic({"far", 4, replicas, {{"leader.rack", "north"}}}, f.image, f.random));
  CHECK(f.leaders("far") == led{{3, 2}, {6, 2}});
  f.settle();
  CHECK(f.leaders("orders") == led{{1, 6}, {4, 6}});
  CHECK(f.leaders("far") == led{{3, 2}, {6, 2}});
}

TEST_CASE("leader rack: one without nodes changes nothing", "[protocol][sites]") {
  sites_fixture f{3, "south"};
  f.create("orders", 6);
  CHECK(f.settle() == 0);
  CHECK(f.leaders("orders") == led{{1, 2}, {2, 2}, {3, 2}});
}

TEST_CASE("leader rack: leaders leave with a site, and return with it", "[protocol][sites]") {
  sites_fixture f{6};
  f.create("orders", 12);
  f.settle();
  f.kill(1);
  f.kill(4);
  f.create("meanwhile", 4);
  const bool is_replaced = GENERATE(false, true);
  f.settle(is_replaced ? std::set{node_id{1}, node_id{4}} : std::set<node_id>{});
  CHECK(f.leaders("orders").size() == 4);
  CHECK_FALSE(f.leaders("orders").contains(-1));
  CHECK((f.image.load(node_id{1}).replicas == 0) == is_replaced);
  f.start(1);
  f.start(4);
  f.catch_up();
  f.settle();
  CHECK(f.leaders("orders") == led{{1, 6}, {4, 6}});
  CHECK(f.leaders("meanwhile") == led{{1, 2}, {4, 2}});
}

TEST_CASE("leader rack: another is chosen while the first is down", "[protocol][sites]") {
  sites_fixture f{3};
  f.create("orders", 6);
  f.kill(1);
  f.set_rack("orders", "north");
  f.settle();
  CHECK(f.leaders("orders") == led{{3, 6}});
  f.start(1);
  f.catch_up();
  f.settle();
  CHECK(f.leaders("orders") == led{{3, 6}});
  f.set_rack("orders", "");
  f.settle();
  CHECK(f.leaders("orders") == led{{1, 6}});
}

TEST_CASE("leader rack: the second replica there leads while the first is short of space",
          "[protocol][sites]") {
  sites_fixture f{3, "east", 2};
  f.place({1, 3, 2});
  f.kill(1);
  f.kill(3);
  REQUIRE(f.log().leader == node_id{2});
  f.start(1);
  f.start(3);
  f.must(mark_disk({.node = f.life(1), .low = true}, f.image));
  f.catch_up();
  f.settle();
  CHECK(f.log().leader == node_id{3});
  f.must(mark_disk({.node = f.life(1)}, f.image));
  f.settle();
  CHECK(f.log().leader == node_id{1});
}

TEST_CASE("leader rack: pinned lists stay, and an unreliable node gets nothing back", "[protocol][sites]") {
  sites_fixture f{3};
  f.place({2, 1, 3});
  CHECK(balance_leaders(f.image, f.back, {node_id{1}}).empty());
  CHECK(balance_leaders(f.image, f.back, {}).size() == 1);
  f.move_to({3, 2, 1});
  f.settle();
  CHECK(f.log().replicas == nodes_of({3, 2, 1}));
  CHECK(f.log().leader == node_id{3});
}

TEST_CASE("leader rack: a lower factor and a repair keep a replica there", "[protocol][sites]") {
  sites_fixture f{6};
  f.create("orders", 12);
  const auto without_balancing = [&](const std::set<node_id>& lost) {
    for (int round = 0; round < 200; ++round) {
      f.commit(look_after(f.image, f.back, f.random, f.said, lost));
      for (const auto& step : f.running_steps())
        f.ask(f.end_of_step(step));
    }
  };
  f.must(alter_topic({.name = "orders", .replicas = 2}, f.image));
  without_balancing({});
  CHECK(f.image.find("orders")->partitions.front().replicas.size() == 2);
  CHECK(f.leaders("orders") == led{{1, 6}, {4, 6}});
  f.kill(1);
  without_balancing({node_id{1}});
  CHECK(f.leaders("orders") == led{{4, 12}});
}

TEST_CASE("leader rack: random layouts converge, and then no record is written", "[protocol][sites]") {
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    INFO("seed " << seed);
    seeded_random random{seed};
    const auto nodes = 3 + random.below(7);
    sites_fixture f{static_cast<int32_t>(nodes), "", 2 + random.below(2)};
    std::map<std::string, std::string> wanted;
    for (uint8_t number = 1; number <= 4; ++number) {
      const auto replicas = 1 + random.below(std::min<uint64_t>(nodes, 4));
      std::vector<partition_assignment> partitions(1 + random.below(12));
      for (auto& partition : partitions)
        while (partition.replicas.size() < replicas)
          if (const node_id node{static_cast<int32_t>(1 + random.below(nodes))};
              !contains(partition.replicas, node))
            partition.replicas.push_back(node);
      auto record = topic_record(number, "t" + std::to_string(number), partitions);
      record.wanted_replicas = static_cast<int16_t>(replicas);
      f.must(record);
      if (number > 1) f.set_rack(record.name, wanted[record.name] = f.racks[random.below(f.racks.size())]);
    }
    f.settle();
    CHECK_FALSE(f.tick());
    for (const auto& [topic, rack] : wanted) {
      INFO(topic);
      CHECK(f.comes_first(topic, rack));
    }
  }
}

TEST_CASE("sites: there are five voters only if no site gets three of them", "[protocol][raft]") {
  sites_fixture cluster{3};
  const auto voters_max = [&] {
    voter_candidates candidates;
    complete_from(cluster.image, candidates);
    return candidates.voters_max;
  };
  for (const auto id : {4, 7, 10, 13}) // all in the east
    cluster.start(id);
  CHECK(voters_max() == 3);
  cluster.start(14);
  CHECK(voters_max() == 5);
}
