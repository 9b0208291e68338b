// Timelines and expectations as data; story_test.py runs them.
#include "simulations/command/shrink.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::sim;

namespace {

scenario parsed(const std::string& text) {
  auto read = parse_scenario("s", text);
  if (!read) FAIL(read.error().message);
  return *read;
}

} // namespace

TEST_CASE("timeline: steps are read, and nothing else is drawn", "[scenario]") {
  auto read = parsed(R"(
cluster = { nodes = 3 }
timeline = [
  { at = "40s", do = "slow_link", who = "follower t2/1", to = "node 3", one_way = true, delay = "20ms", for = "1.5s" },
  { at = "10s", do = "full_disk", who = "coordinator g", free = "4KiB", until = "30s" },
]
expect = { write_pause_max = "15s", failed_max = 0 }
)");
  REQUIRE(read.timeline->size() == 2);
  auto& [at, slow] = read.timeline->front();
  CHECK(at == 40 * second);
  CHECK(slow.span == 1500 * millisecond);
  CHECK(to_string(slow.who) == "follower t2/1");
  CHECK(slow.to.number == 3);
  CHECK(slow.one_way);
  CHECK(slow.delay == 20 * millisecond);
  CHECK(read.timeline->back().what.span == 20 * second);
  CHECK(read.timeline->back().what.free_bytes == 4096);
  CHECK(read.calm_begins() == 41'500 * millisecond);
  CHECK(read.seconds == 56);
  CHECK(read.expect.write_pause_max == 15 * second);
  CHECK(read.expect.failed_max == 0u);
  CHECK_FALSE(
      (read.all_faults || read.final_crash || read.draw_node || read.draw_topics || read.draw_clients));
  CHECK(to_toml(parsed(to_toml(read))) == to_toml(read));
  CHECK_THAT(to_toml(read), Catch::Contains("free = 4096") && Catch::Contains("write_pause_max = \"15s\""));
}

TEST_CASE("scenario: an empty list of faults means none", "[scenario]") {
  CHECK(parsed("").wants_faults());
  CHECK_FALSE(parsed("fault = []").wants_faults());
  CHECK_FALSE(parsed("fault = []").final_crash);
  CHECK(parsed("fault = []\nfinal_crash = true").final_crash);
}

TEST_CASE("scenario: settings take dotted keys, numbers and switches", "[scenario]") {
  auto read = parsed("topic = { retention.ms = 600000, min.cleanable.dirty.ratio = 0.25 }\n"
                     "client = { enable.idempotence = false }");
  using settings = std::map<std::string, std::string>;
  CHECK(read.topic == settings{{"retention.ms", "600000"}, {"min.cleanable.dirty.ratio", "0.25"}});
  CHECK(read.client == settings{{"enable.idempotence", "false"}});
}

TEST_CASE("timeline: an error has the line and what is valid", "[scenario]") {
  auto [step, message] = GENERATE(table<std::string, std::string>({
      {R"(at = "1s", do = "kil", who = "all")",
       "did you mean kill? Valid are: kill, stop, power, pause, cut_off"},
      {R"(at = "1s", do = "kill", who = "all", delay = "1s")", "Valid are: at, do, who, for, until"},
      {R"(at = "1s", do = "kill", who = "leader t1")", "Valid are: node ID, leader TOPIC/PARTITION"},
      {R"(at = "1s", do = "kill", who = "node 0")", "unknown target 'node 0'"},
      {R"(at = "1s", do = "kill", who = ["all"])", "'who' takes one value"},
      {R"(at = 10, do = "kill", who = "all")", "at is a time with a unit"},
      {R"(at = "-1s", do = "kill", who = "all")", "at is a time with a unit"},
      {R"(at = "99999999999999999999h", do = "kill", who = "all")", "from 0s to 1h"},
      {R"(do = "kill", who = "all")", "lacks 'at'"},
      {R"(at = "1s", do = "pause", who = "all")", "pause needs a length"},
      {R"(at = "1s", do = "cut_link", who = "node 1", for = "1s")", "lacks 'to'"},
      {R"(at = "1s", do = "kill", who = "all", for = "1s", until = "2s")", "not both"},
      {R"(at = "9s", do = "kill", who = "all", until = "5s")", "later than 'at'"},
      {R"(at = "19s", do = "kill", who = "all", for = "5s")", "ends at 24s, and the load at 20s"},
  }));
  auto read = parse_scenario("s", "cluster = { nodes = 3, seconds = 20 }\ntimeline = [\n{ " + step + " }]");
  REQUIRE_FALSE(read.ok());
  CHECK_THAT(read.error().message, Catch::Contains("line 3: ") && Catch::Contains(message));
}

TEST_CASE("scenario: keys in the wrong place are explained", "[scenario]") {
  auto [text, message] = GENERATE(table<std::string, std::string>({
      {R"(fault = [ { kind = "kill", at = "10s" } ])", "'at' belongs to a step of 'timeline'"},
      {"fault = []\ntimeline = []", "remove 'fault' or 'timeline'"},
      {R"(timeline = [ { at = "1s", do = "cut_off", who = "all", for = "1s" } ])", "needs other nodes"},
      {"expect = { lost = 0 }",
       "Valid are: write_pause_max, recovery_within, acknowledged_min, failed_max, doubled_max"},
      {"cluster = { brokers = 3 }", "Valid are: sites, round_trip, nodes, joining"},
      {"cluster = { nodes = 3, sites = 3 }", "sites is a list of names"},
      {R"(cluster = { sites = ["a", "b"] })", "2 sites need at least as many nodes"},
      {R"(cluster = { nodes = 3, sites = ["a", "b c"] })", "the name of a site has"},
      {R"(cluster = { nodes = 3, round_trip = "80ms" })", "name at least two in sites"},
      {R"(cluster = { nodes = 3, sites = ["a", "b"], round_trip = "1s" })", "from 0ms to 250ms"},
      {"cluster = { sites = ['a'] }\nnode = { rack = 'b' }", "remove it from 'node'"},
      {R"(topic = { retention.ms = 1, "retention.ms" = 2 })", "set twice"},
  }));
  auto read = parse_scenario("s", text);
  REQUIRE_FALSE(read.ok());
  CHECK_THAT(read.error().message, Catch::Contains(message));
}

TEST_CASE("write_pauses: only time in which a record waits counts", "[scenario]") {
  write_pauses pauses;
  CHECK(pauses.acknowledged("t", 0, 0, 2).length == 2);
  CHECK(pauses.acknowledged("t", 0, 100, 101).length == 1); // idle before
  CHECK(pauses.acknowledged("t", 0, 90, 105).length == 4);  // another record was acknowledged meanwhile
  pauses.failed("t", 110);
  CHECK(pauses.acknowledged("t", 0, 150, 151).length == 41); // the writer had given up
  CHECK(pauses.longest().partition == "t/0");
  pauses.failed("t", 200);
  pauses.finish(300);
  CHECK(pauses.longest().length == 100);
}
