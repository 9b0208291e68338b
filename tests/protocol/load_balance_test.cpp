// Balancing by load, on a model of a cluster: partitions have rates, nodes meter and report them, and the controller decides.
#include "protocol/load/load_averages.hpp"
#include "protocol/load/load_watch.hpp"
#include "tests/protocol/moves_fixture.hpp"

#include <numeric>

using namespace pessoa;
using namespace pessoa::protocol;
using namespace std::chrono_literals;

namespace {

constexpr uint64_t megabytes = 1'000'000, gigabytes = 1000 * megabytes;

struct load_model : moves_fixture {
  struct partition_use {
    uint64_t rate = 0, size = 0; // each produced byte is consumed once
  };

  using moves_fixture::moves_fixture;

  void add_topics(int count, int32_t partitions, partition_use use) {
    for (int i = 0; i < count; ++i) {
      const auto id = create("t" + std::to_string(image.topics().size()), partitions).id;
      for (int32_t index = 0; index < partitions; ++index)
        uses[{id, partition_id{index}}] = use;
    }
    settle();
  }
  // Of the partitions that the node leads.
  std::vector<partition_key> use_heavily(int32_t node, size_t count, partition_use use) {
    std::vector<partition_key> out;
    for (auto& [each, now] : uses)
      if (out.size() < count && image.find(each)->leader == node_id{node}) uses[out.emplace_back(each)] = use;
    REQUIRE(out.size() == count);
    return out;
  }

  [[nodiscard]] std::vector<replica_sample> samples_of(node_id node, uint64_t seconds) const {
    std::vector<replica_sample> out;
    for (const auto& [each, use] : uses) {
      const auto& now = *image.find(each);
      const auto bytes = use.rate * seconds;
      if (now.leader == node)
        out.push_back({each, {bytes, bytes, 0, bytes * (now.isr.size() - 1)}, use.size});
      else if (contains(now.isr, node))
        out.push_back({each, {0, 0, 0, bytes}, use.size});
    }
    return out;
  }

  void run(duration span) {
    for (const auto end = now + span; now < end;) {
      now += settings.report_interval();
      for (const auto node : back) {
        const auto samples = samples_of(node, 10);
        const auto disk = disks.contains(node) ? disks.at(node) : 10'000 * gigabytes;
        auto report = averages[node].make_report({node, {}, disk - stored_on(node)}, samples, 10s, settings);
        if (node != silent) watch.note_report(std::move(report), image, back, now);
      }
      decide_about_load();
      if (ends_moves) settle();
    }
  }

  void decide_about_load() {
    const auto before = count_measure();
    const auto records = watch.balance(image, back, {}, now, timestamp{now.time_since_epoch() / 1ms});
    commit(records);
    REQUIRE(count_measure() == before);
    for (const auto& record : records)
      if (const auto* move = std::get_if<moved_for_load>(&record)) watch.note_move(moves.emplace_back(*move));
  }

  // The sums of squares of balance.hpp, for replicas and for leaders.
  [[nodiscard]] std::array<int, 5> count_measure() const {
    std::array<int, 5> out{};
    std::map<node_id, int> all_replicas;
    std::map<node_id, int> all_firsts;
    const auto add = [](int& count, int& squares) { squares += 2 * count++ + 1; };
    for (const auto& [id, topic] : image.topics()) {
      std::map<node_id, int> replicas;
      std::map<node_id, int> firsts;
      for (const auto& partition : topic.partitions) {
        std::map<std::string, int> racks;
        for (const auto node : final_replicas(partition)) {
          add(racks[image.find_node(node)->registration.rack], out[0]);
          add(replicas[node], out[1]);
          add(all_replicas[node], out[2]);
        }
        add(firsts[final_replicas(partition).front()], out[3]);
        add(all_firsts[final_replicas(partition).front()], out[4]);
      }
    }
    return out;
  }

  [[nodiscard]] uint64_t stored_on(node_id node) const {
    uint64_t sum = 0;
    for (const auto& sample : samples_of(node, 1))
      sum += sample.stored_bytes;
    return sum;
  }
  // Times the mean.
  [[nodiscard]] double highest(load_kind kind) const {
    std::vector<double> loads;
    for (const auto node : back) {
      auto& load = loads.emplace_back();
      for (const auto& sample : samples_of(node, 1))
        load += static_cast<double>(kind == load_kind::disk ? sample.stored_bytes : sample.traffic.total());
    }
    return std::ranges::max(loads) * static_cast<double>(loads.size())
           / std::accumulate(loads.begin(), loads.end(), 0.0);
  }
  [[nodiscard]] size_t copies() const {
    return static_cast<size_t>(std::ranges::count(moves, true, &moved_for_load::copies));
  }

  load_settings settings;
  load_watch watch;
  std::map<partition_key, partition_use> uses;
  std::map<node_id, uint64_t> disks;
  std::map<node_id, load_averages> averages;
  std::vector<moved_for_load> moves;
  instant now{};
  node_id silent{-1};
  bool ends_moves = true;
};

// Six of sixty topics have four fifths of the traffic and of the bytes, and one leader.
void skew(load_model& cluster) {
  cluster.add_topics(60, 1, {megabytes, gigabytes});
  cluster.use_heavily(1, 6, {36 * megabytes, 36 * gigabytes});
}

} // namespace

TEST_CASE("load: a skewed cluster ends within 1.3 of the mean, and then nothing moves",
          "[protocol][load][model]") {
  const auto seed = GENERATE(1, 2, 4, 8);
  INFO("seed " << seed);
  load_model cluster{6, seed % 4 == 0 ? std::vector<std::string>{"a", "b", "c", "a", "b", "c"}
                                      : std::vector<std::string>{}};
  cluster.random = seeded_random{static_cast<uint64_t>(seed)};
  skew(cluster);
  REQUIRE(cluster.highest(load_kind::traffic) > 3);
  cluster.run(4min + 50s);
  CHECK(cluster.moves.empty());
  cluster.run(10min);
  // Racks can leave a placement that only two steps together would improve.
  CHECK(cluster.highest(load_kind::traffic) <= (seed % 4 == 0 ? 1.4 : 1.3));
  CHECK(cluster.highest(load_kind::disk) <= 1.3);
  REQUIRE_FALSE(cluster.moves.empty());
  CHECK_FALSE(cluster.moves.front().copies);
  CHECK_THAT(cluster.moves.front().why,
             Catch::StartsWith("node 1 has ") && Catch::Contains("MB/s in and out, 3."));
  const auto made = cluster.moves.size();
  cluster.run(seed % 4 == 0 ? 10min : 65min);
  CHECK(cluster.moves.size() == made);
}

TEST_CASE("load: partitions of one topic are exchanged, and leaderships copy nothing", "[protocol][load]") {
  load_model cluster{3};
  cluster.add_topics(1, 12, {megabytes, 0});
  cluster.use_heavily(1, 3, {50 * megabytes, 0});
  cluster.run(10min);
  CHECK(cluster.highest(load_kind::traffic) < 1.05);
  CHECK(cluster.moves.size() == 4);
  CHECK(cluster.copies() == 0);
}

TEST_CASE("load: running moves count as done", "[protocol][load]") {
  load_model cluster{6};
  cluster.add_topics(60, 1, {0, gigabytes});
  cluster.use_heavily(1, 6, {0, 36 * gigabytes});
  cluster.ends_moves = false;
  cluster.run(20min);
  const auto planned = cluster.moves.size();
  REQUIRE(planned > 0);
  cluster.settle();
  CHECK(cluster.stored_on(node_id{1}) >= 3 * 36 * gigabytes);
  cluster.ends_moves = true;
  cluster.run(10min);
  CHECK(cluster.highest(load_kind::disk) <= 1.3);
}

TEST_CASE("load: replicas leave a small disk", "[protocol][load]") {
  load_model cluster{6};
  cluster.add_topics(60, 1, {0, gigabytes / 10});
  for (int32_t node = 1; node <= 6; ++node)
    cluster.use_heavily(node, 3, {0, 50 * gigabytes});
  cluster.disks[node_id{2}] = 3'000 * gigabytes;
  cluster.run(30min);
  CHECK(cluster.stored_on(node_id{2}) < 210 * gigabytes);
}

TEST_CASE("load: nothing moves without a lasting, large and known overload", "[protocol][load]") {
  load_model cluster{6};
  cluster.add_topics(60, 1, {megabytes, 0});
  SECTION("it swings every minute") {
    for (int minute = 0; minute < 30; ++minute) {
      cluster.use_heavily(1 + minute % 2, 6, {36 * megabytes, 0});
      cluster.use_heavily(2 - minute % 2, 6, {megabytes, 0});
      cluster.run(1min);
    }
  }
  SECTION("the difference is small") {
    cluster.settings.traffic_min = 1000 * megabytes;
    cluster.watch = load_watch{cluster.settings};
    cluster.use_heavily(1, 6, {36 * megabytes, gigabytes / 10});
    cluster.run(20min);
  }
  SECTION("a node does not report") {
    cluster.use_heavily(1, 6, {36 * megabytes, 0});
    cluster.silent = node_id{6};
    cluster.run(20min);
  }
  SECTION("a node is down") {
    cluster.use_heavily(1, 6, {36 * megabytes, 0});
    cluster.kill(6);
    cluster.run(9min);
  }
  SECTION("controllers change") {
    cluster.use_heavily(1, 6, {36 * megabytes, 0});
    for (int term = 0; term < 4; ++term) {
      cluster.run(4min);
      cluster.watch.forget_reports();
    }
  }
  SECTION("the partitions are pinned") {
    for (const auto& key : cluster.use_heavily(1, 6, {36 * megabytes, 0}))
      cluster.operate(move_partition_request{cluster.image.find(key.topic)->name, key.index,
                                             move_partition_request::action::move,
                                             cluster.image.find(key)->replicas});
    cluster.run(20min);
    std::erase_if(cluster.moves,
                  [&](const auto& move) { return cluster.uses.at(move.key).rate == megabytes; });
  }
  CHECK(cluster.moves.empty());
}

TEST_CASE("load: a moved leadership stays for an hour", "[protocol][load]") {
  load_model cluster{3};
  cluster.add_topics(1, 12, {0, 0});
  const auto first = cluster.use_heavily(1, 2, {50 * megabytes, 0});
  cluster.run(6min);
  REQUIRE(cluster.moves.size() == 2);
  const auto moved = cluster.moves.front();
  // Now the node that has taken it is overloaded, and only giving it away again would help.
  for (auto& [key, use] : cluster.uses) {
    const auto& partition = *cluster.image.find(key);
    if (key == moved.key) continue;
    use = {partition.leader == moved.to ? 50 * megabytes : 0, 0};
    if (use.rate > 0)
      cluster.operate(
          move_partition_request{"t0", key.index, move_partition_request::action::move, partition.replicas});
  }
  cluster.run(55min);
  CHECK(cluster.moves.size() == 2);
  cluster.run(10min);
  REQUIRE(cluster.moves.size() == 4);
  CHECK(cluster.moves[2].key == moved.key);
}

TEST_CASE("load: leaders stay in the leader rack", "[protocol][load]") {
  load_model cluster{4, {"west", "west", "east", "north"}};
  cluster.add_topics(1, 16, {megabytes, 0});
  cluster.ask(alter_topic_request{"t0", -1, {{"leader.rack", "west"}}});
  cluster.settle();
  cluster.use_heavily(1, 6, {50 * megabytes, 0});
  cluster.run(20min);
  CHECK_FALSE(cluster.moves.empty());
  for (const auto& [key, use] : cluster.uses)
    CHECK(cluster.image.find(key)->leader <= node_id{2});
}

TEST_CASE("load: a partition that is too heavy for any node is named, and does not wander",
          "[protocol][load]") {
  load_model cluster{4};
  cluster.add_topics(8, 1, {0, 0});
  const auto heavy = cluster.use_heavily(1, 1, {100 * megabytes, 0}).front();
  const auto named = [&] {
    auto partitions = cluster.watch.describe(cluster.image, cluster.now).partitions;
    std::erase_if(partitions, [](const auto& each) { return !each.is_too_heavy; });
    return partitions;
  };
  cluster.run(4min);
  CHECK(named().empty());
  cluster.run(20min);
  REQUIRE(named().size() == 1);
  CHECK(named().front().key == heavy);
  CHECK(named().front().load.recent.produced == Approx(100 * megabytes));
  CHECK(cluster.moves.empty());
}

TEST_CASE("load: a report names the heaviest partitions only, and its totals have all", "[protocol][load]") {
  std::vector<replica_sample> samples;
  for (int32_t i = 0; i < 5'000; ++i) {
    const auto number = static_cast<uint64_t>(i);
    samples.push_back(
        {{topic_id{raw_id(1)}, partition_id{i}}, {i % 10 == 0 ? 10 * number : 0}, number * 7919 % 5'000});
  }
  load_averages averages;
  const auto report = averages.make_report({node_id{1}}, samples, 10s, {});
  CHECK(report.nodes.at(0).load.stored_bytes == 4'999 * 2'500);
  CHECK(report.topics.at(0).load == report.nodes.at(0).load);
  REQUIRE(report.partitions.size() == 2 * load_report::busiest_partitions_max);
  CHECK(report.partitions.front().load.recent.produced == Approx(4'990));
  for (uint64_t size = 4'900; size < 5'000; ++size)
    CHECK(std::ranges::any_of(report.partitions,
                              [size](const auto& each) { return each.load.stored_bytes == size; }));

  // The average of a replica that has left fades.
  CHECK(averages.make_report({node_id{1}}, {}, 10s, {}).partitions.front().load.average.produced > 300);
  CHECK(averages.make_report({node_id{1}}, {}, 20min, {}).partitions.empty());
}
