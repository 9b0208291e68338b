// The draws of the mixed scenario, the pairs of a batch, and the repair of a damaged replica.
#include "simulations/command/shrink.hpp"
#include "simulations/run/features.hpp"
#include "simulations/run/mixed.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::sim;

TEST_CASE("mixed: the scenario of a seed reads back as it is, and every kind of fault is drawn",
          "[scenario]") {
  const auto mixed = find_scenario("mixed").value();
  std::set<std::string> kinds;
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    const auto drawn = concrete_scenario(mixed, seed);
    CHECK_FALSE(drawn.mixed);
    const auto again = parse_scenario("s", to_toml(drawn));
    REQUIRE(again.ok());
    CHECK(to_toml(*again) == to_toml(drawn));
    CHECK(again->expect.recovery_within == drawn.expect.recovery_within);
    for (const auto& choice : drawn.faults)
      kinds.insert(choice.kind);
  }
  CHECK(kinds.size() == mixed_fault_kinds().size());
  CHECK_FALSE(parse_scenario("s", "mixed = true\ncluster = { nodes = 3 }").ok());
}

TEST_CASE("mixed: two features have met only when one seed has both", "[scenario]") {
  pair_table table;
  table.add({"groups", "moves", "no such feature"});
  table.add({"kill"});
  const auto pairs = table.pairs();
  REQUIRE(pairs.met.size() == 1);
  CHECK(pairs.met.front().first == "groups");
  CHECK(pairs.met.front().second == "moves");
  CHECK(pairs.absent.size() == feature_names().size() - 3);
  CHECK_THAT(pairs_report(pairs), Catch::Contains("groups has not met kill\n"));
  CHECK_THAT(pairs_json(pairs), Catch::StartsWith(R"({"met":[["groups","moves"]],"unmet":[[)"));
}

TEST_CASE("mixed: a lost copy is made again, and all records are checked", "[sim]") {
  const std::string kind = GENERATE("replica_damage", "node_replaced");
  const auto what = parse_scenario("s", R"(
cluster = { nodes = 3, seconds = 16, topics = 1, partitions = 1 }
draw = { node = false, topics = false, clients = false }
node = { scrub-interval = "5s" }
expect = { recovery_within = "60s" }
fault = [ { percent = 100, kind = ")" + kind + "\" } ]\n");
  REQUIRE(what.ok());
  const auto out = run_seed(*what, 1);
  CAPTURE(kind, out.reason, out.why);
  CHECK(out.verdict == verdict::ok);
  CHECK(out.features.contains(kind));
  CHECK(out.all_read_back);
}
