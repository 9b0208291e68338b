// Fetches that name a rack, at node 1 in "east"; node 2 is in "west". tests/system/nearby_test.py has real partitions.
#include "tests/kafka/kafka_fixture.hpp"
#include "tests/support/scripted_front.hpp"

using namespace pessoa;
using namespace pessoa::kafka;
using namespace pessoa::kafka::test;
using namespace std::chrono_literals;

namespace {

// The topic "t" has two partitions, on both nodes.
struct racked_node {
  using front = pessoa::test::scripted_front;
  using outcome = result<actors::fetched>;
  static constexpr int16_t version = 12, refused = 6;

  node::test_loop loop;
  pessoa::test::kept_log log;
  std::shared_ptr<front::script> script = std::make_shared<front::script>(loop);
  wire_client client{std::make_unique<front>(script), log};
  offset high_watermark{5};
  bool redirects = true; // partition 0, if it is told of a replica
  std::optional<error> refusal;
  std::vector<kj::Own<kj::PromiseFulfiller<outcome>>> parked;

  explicit racked_node(int32_t leader) {
    script->add_node(2, "two.example:9092");
    script->table->nodes[node_id{1}].registration.rack = "east";
    script->table->nodes[node_id{2}].registration.rack = "west";
    script->table->nodes[node_id{2}].linked = true;
    auto& topic = script->add_topic("t", 2, leader);
    for (const size_t index : {0U, 1U}) {
      auto route = topic.partitions[index];
      route.replicas = {node_id{1}, node_id{2}};
      topic.partitions.replace({index}, [&](size_t /*index*/) { return route; });
    }
    script->on_fetch = [this](partition_id partition, actors::fetch_command& command) {
      return read(partition, command);
    };
  }

  kj::Promise<outcome> read(partition_id partition, const actors::fetch_command& command) {
    if (refusal) return outcome{*refusal};
    actors::fetched out;
    out.next = command.from;
    out.high_watermark = high_watermark;
    if (redirects && partition == partition_id{0} && !command.locality.nearby.empty())
      out.read_replica = command.locality.nearby.front();
    else if (command.from > high_watermark && command.deadline <= script->clock.now())
      return outcome{ec::not_leader, "it knows of no such commit"};
    if (command.bytes_min == 0 || out.read_replica != node_id{-1}) return outcome{out};
    auto later = kj::newPromiseAndFulfiller<outcome>();
    parked.push_back(kj::mv(later.fulfiller));
    return kj::mv(later.promise);
  }

  static fetch_request request(const std::string& rack, int32_t wait_ms = 0, int64_t from = 5) {
    auto out = node_peer::fetch_of("t", from);
    node_peer::add(out, 5, 1);
    out.rack_id = rack;
    out.max_wait_ms = wait_ms;
    return out;
  }
  fetch_response finish(const pending_answer& slot) {
    loop.run();
    REQUIRE(slot.got.has_value());
    return wire_client::read<fetch_request>(*slot.got, version);
  }
  fetch_response ask(const fetch_request& asked) { return finish(*client.begin(asked, version)); }
  // The error and the preferred read replica of partition 0.
  using verdict = std::pair<int, int>;
  static verdict verdict_of(const fetch_response& response) {
    const auto& first = response.topics.at(0).partitions.at(0);
    REQUIRE(first.partition_index == 0);
    return {first.error_code, first.preferred_read_replica};
  }
};

struct racked_leader : racked_node {
  racked_leader() : racked_node(1) {}
};
struct racked_follower : racked_node {
  racked_follower() : racked_node(2) {}
};

} // namespace

TEST_CASE_METHOD(racked_leader, "kafka: a redirect does not wait, though another partition would",
                 "[kafka]") {
  auto asked = request("west", 30'000);
  asked.min_bytes = GENERATE(1, 1 << 20);
  const auto response = ask(asked);
  CHECK(verdict_of(response) == verdict{0, 2});
  CHECK(response.topics[0].partitions[0].high_watermark == 5);
  CHECK(response.topics[0].partitions.at(1).preferred_read_replica == -1);
}

TEST_CASE_METHOD(racked_leader, "kafka: the leader serves a client that no follower can", "[kafka]") {
  auto asked = request("west");
  auto& other = script->table->nodes[node_id{2}];
  SECTION("no rack") { asked.rack_id = ""; }
  SECTION("the leader's rack") { asked.rack_id = "east"; }
  SECTION("a rack without nodes") { asked.rack_id = "north"; }
  SECTION("no listener for Kafka") { other.registration.kafka = ""; }
  SECTION("no link") { other.linked = false; }
  SECTION("drained") { other.marks.drained = true; }
  SECTION("the client asks about divergence") {
    asked.topics[0].partitions[0].last_fetched_epoch = 3;
    script->on_epoch = [](auto&&...) { return protocol::epoch_end{leader_epoch{3}, offset{5}}; };
  }
  CHECK(verdict_of(ask(asked)) == verdict{0, -1});
}

TEST_CASE_METHOD(racked_leader, "kafka: a session tells of a redirect at once, also for an idle partition",
                 "[kafka]") {
  redirects = false;
  auto asked = request("west");
  asked.session_epoch = 0;
  asked.session_id = ask(asked).session_id;
  REQUIRE(asked.session_id != 0);
  asked.topics.clear();
  const bool is_idle = GENERATE(false, true);
  for (int i = 0; is_idle && i < 3; ++i) {
    ++asked.session_epoch;
    REQUIRE(ask(asked).topics.empty());
  }
  REQUIRE(parked.size() == (is_idle ? 2 : 0));

  redirects = true;
  ++asked.session_epoch;
  asked.max_wait_ms = 30'000;
  const auto slot = client.begin(asked, version);
  if (is_idle) {
    loop.run();
    parked.front()->fulfill(outcome{actors::fetched{}}); // a record has come, or the watch is over
  }
  const auto response = finish(*slot);
  CHECK(verdict_of(response) == verdict{0, 2});
  CHECK(response.topics[0].partitions.size() == 1);
}

TEST_CASE_METHOD(racked_follower, "kafka: every second refusal of a follower names the leader instead",
                 "[kafka]") {
  refusal = error{ec::not_leader, "it is not in sync"};
  for (int round = 0; round < 2; ++round) {
    CHECK(verdict_of(ask(request("east"))) == verdict{refused, -1});
    const auto response = ask(request("east"));
    CHECK(verdict_of(response) == verdict{0, 2});
    CHECK(response.topics[0].partitions[0].high_watermark == -1);
    CHECK(response.topics[0].partitions[0].last_stable_offset == -1);
    CHECK(response.throttle_time_ms > 0);
  }
  CHECK(verdict_of(ask(request("east"))) == verdict{refused, -1});
  const auto kept = std::exchange(refusal, std::nullopt);
  CHECK(verdict_of(ask(request("east"))) == verdict{0, -1});
  refusal = kept;
  CHECK(verdict_of(ask(request("east"))) == verdict{refused, -1});
}

TEST_CASE_METHOD(racked_follower, "kafka: a refusal stays an error where naming the leader would not help",
                 "[kafka]") {
  refusal = error{ec::not_leader, "it is not in sync"};
  auto asked = request("east");
  SECTION("no rack") { asked.rack_id = ""; }
  SECTION("another epoch") { asked.topics[0].partitions[0].current_leader_epoch = GENERATE(2, 4); }
  SECTION("the leader has no listener") { script->table->nodes[node_id{2}].registration.kafka = ""; }
  for (int i = 0; i < 3; ++i)
    CHECK(verdict_of(ask(asked)) == verdict{refused, -1});
}

TEST_CASE_METHOD(racked_follower, "kafka: a fetch ahead of a follower is judged at its deadline", "[kafka]") {
  const auto slot = client.begin(request("east", 500, 7), version);
  loop.run();
  REQUIRE_FALSE(slot->got.has_value());
  const bool catches_up = GENERATE(false, true);
  if (catches_up) high_watermark = offset{7};
  script->pass(500ms);
  CHECK(verdict_of(finish(*slot)) == verdict{catches_up ? 0 : refused, -1});
}

TEST_CASE_METHOD(racked_follower,
                 "kafka: a fetch that stays ahead of a follower is refused though it never waits",
                 "[kafka]") {
  auto asked = request("east", 500, 1000);
  asked.min_bytes = 0;
  CHECK(verdict_of(ask(asked)) == verdict{0, -1});
  script->pass(999ms);
  CHECK(verdict_of(ask(asked)) == verdict{0, -1});
  script->pass(1ms);
  CHECK(verdict_of(ask(asked)) == verdict{refused, -1});
  CHECK(verdict_of(ask(asked)) == verdict{0, 2});
}
