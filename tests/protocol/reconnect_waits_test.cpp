// A node that fails repeatedly leads nothing while the reconnect backoff of Kafka's clients may last.
#include "protocol/metadata/reconnect_waits.hpp"
#include "tests/protocol/metadata_fixture.hpp"

using namespace pessoa;
using namespace pessoa::protocol;
using namespace std::chrono_literals;

namespace {

struct failing_nodes : metadata_fixture {
  reconnect_waits waits;
  instant now = instant{} + 1h;

  failing_nodes() {
    form(3);
    waits.look(image, now);
  }
  void start(int32_t node) {
    must(register_node(node_record(node), image));
    waits.look(image, now);
  }
  void crash_after(duration pause, int32_t node) {
    now += pause;
    must(fence(node_id{node}, image));
    waits.look(image, now);
    start(node);
  }
};

} // namespace

TEST_CASE_METHOD(failing_nodes, "reconnect waits: the wait grows with a series of failures, and ends with it",
                 "[protocol][controller]") {
  crash_after(5s, 2);
  CHECK(waits.waiting(now).empty());
  crash_after(5s, 2);
  CHECK(waits.waiting(now + 2s) == nodes_of({2}));
  CHECK(waits.waiting(now + 3s).empty());
  now += 5s;
  start(2); // it was back before it could be fenced
  CHECK(waits.waiting(now + 9s) == nodes_of({2}));
  CHECK(waits.waiting(now + 10s).empty());
  crash_after(41s, 2);
  CHECK(waits.waiting(now).empty());
}

TEST_CASE_METHOD(failing_nodes, "reconnect waits: orderly stops and replayed records cause no wait",
                 "[protocol][controller]") {
  for (int round = 0; round < 3; ++round)
    crash_after(1ms, 1);
  CHECK(waits.waiting(now).empty());
  for (int round = 0; round < 3; ++round) {
    now += 5s;
    must(leave({node_id{2}, image.find_node(node_id{2})->life}, image));
    waits.look(image, now);
    start(2);
    CHECK(waits.waiting(now).empty());
  }
}

TEST_CASE_METHOD(failing_nodes, "reconnect waits: a failover prefers the replica that clients reach first",
                 "[protocol][controller]") {
  for (int round = 0; round < 3; ++round) {
    crash_after(1s, 3);
    crash_after(1s, 2);
  }
  REQUIRE(waits.waiting(now) == nodes_of({3, 2}));
  must(topic_record(1, "log", {{nodes_of({1, 2, 3})}}));
  auto successor = [&](const std::vector<node_id>& avoided) {
    return std::get<partition_changed>(fence(node_id{1}, image, avoided).front()).leader;
  };
  CHECK(successor({}) == node_id{2});
  CHECK(successor(nodes_of({2})) == node_id{3});
  CHECK(successor(waits.waiting(now)) == node_id{3});
  CHECK(successor(nodes_of({2, 3})) == node_id{2});
}
