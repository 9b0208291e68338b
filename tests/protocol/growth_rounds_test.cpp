// A classic group gets a round when a subscribed topic appears or grows.
#include "schema/records/consumer_assignment.hpp"
#include "tests/protocol/group_fixture.hpp"
#include "tests/protocol/planted_histories.hpp"

#include <numeric>
#include <random>

using namespace pessoa;
using namespace pessoa::test;

namespace {

// As kafka-go 0.4.51 subscribes to "t": version 1, without the owned partitions of that version.
const std::string kafka_go_subscription{"\0\1\0\0\0\1\0\1t\xff\xff\xff\xff", 13};

// One member that assigns whenever it is told to join, and never looks at its topic otherwise.
struct lone_member : group_world {
  p::join_group joining = join({}, kafka_go_subscription);
  duration metadata_age = 0s;
  int32_t left_out = 0; // of the last partitions
  int32_t generation = 0, assigned = 0, rounds = 0;
  std::map<instant, int32_t> sizes{{instant{}, 0}};

  void resize(int32_t partitions) {
    partitions > 0 ? topics.set("t", partitions) : topics.remove("t");
    sizes[now] = partitions;
  }
  void take_part() {
    const auto id = send(joining);
    pass(settings.first_join_delay);
    const auto joined = take<p::group_joined>(id);
    REQUIRE(joined.error == group_error::none);
    joining.who.member = joined.member;
    generation = joined.generation;
    assigned = std::max(std::prev(sizes.upper_bound(now - metadata_age))->second - left_out, 0);
    std::vector<int32_t> indexes(static_cast<size_t>(assigned));
    std::iota(indexes.begin(), indexes.end(), 0);
    REQUIRE(
        ask<p::group_synced>(sync(generation, joined.member, {{joined.member, assignment_of(indexes)}})).error
        == group_error::none);
  }
  void live(duration span) {
    for (const auto end = now + span; now < end; pass(2s)) {
      if (ask<p::group_acknowledged>(heartbeat(generation, joining.who.member)).error == group_error::none)
        continue;
      ++rounds;
      take_part();
    }
  }
};

std::string growth_history(uint32_t seed) {
  std::mt19937 random{seed};
  lone_member w;
  w.metadata_age = std::chrono::seconds{random() % 10};
  w.left_out = random() % 5 == 0 ? 1 : 0;
  w.take_part();
  for (int step = 0; step < 6; ++step) {
    if (const auto event = random() % 4; event == 0)
      w.fail_over();
    else
      w.resize(event == 1 ? 0 : w.sizes.rbegin()->second + 1 + static_cast<int32_t>(random() % 3));
    w.live(std::chrono::seconds{random() % 8});
  }
  w.rounds = 0;
  w.live(60s);
  if (w.assigned < w.sizes.rbegin()->second - w.left_out) return "a partition has no reader";
  return w.rounds > 3 ? "the rounds do not end" : "";
}

} // namespace

TEST_CASE_METHOD(lone_member, "growth: kafka-go's member gets a topic that appears later", "[group]") {
  take_part();
  live(20s);
  CHECK(rounds == 0);
  resize(4);
  live(20s);
  CHECK(rounds == 1);
  CHECK(assigned == 4);
}

TEST_CASE_METHOD(lone_member, "growth: a static leader that restarts meanwhile assigns the new partitions",
                 "[group]") {
  joining.who.instance = "one";
  resize(2);
  take_part();
  resize(3);
  if (GENERATE(false, true)) fail_over();
  joining.who.member.clear();
  const auto returned = ask<p::group_joined>(joining);
  REQUIRE(returned.generation == generation);
  joining.who.member = returned.member;
  live(10s);
  CHECK(assigned == 3);
}

TEST_CASE_METHOD(lone_member, "growth: a partition that is left out on purpose causes three rounds",
                 "[group]") {
  left_out = 1;
  resize(2);
  take_part();
  live(30min);
  CHECK(rounds == 3);
}

TEST_CASE_METHOD(lone_member,
                 "growth: other protocols, bundles and partitions that are being given up cause no round",
                 "[group]") {
  left_out = 1;
  resize(2);
  SECTION("Kafka Connect") { joining.protocol_type = "connect"; }
  SECTION("bundles") { joining.protocols.front().name = "pessoa-tasks-1"; }
  SECTION("cooperative") {
    joining.protocols = {{"stream", write_consumer_subscription({{"t"}, {{"t", {0, 1}}}})}};
  }
  take_part();
  live(30s);
  CHECK(rounds == 0);
}

TEST_CASE("growth: every partition gets a reader, and the rounds end", "[group]") {
  CHECK_THAT(first_broken_rule(growth_history), Catch::Equals(""));
  CHECK_THAT(first_broken_rule(growth_history, "growth_gets_one_round"),
             Catch::StartsWith("a partition has no reader"));
  CHECK_THAT(first_broken_rule(growth_history, "growth_rounds_never_end"),
             Catch::StartsWith("the rounds do not end"));
}
