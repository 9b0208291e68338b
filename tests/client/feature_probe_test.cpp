#include "client/rpc/feature_probe.hpp"
#include "tests/client/fake_node.hpp"

#include <catch2/catch.hpp>

namespace pessoa::client::test {

namespace {

int level_probes(fake_cluster& fake) {
  return fake.ask<int>([](fake_world& w) { return w.level_probes; });
}

} // namespace

TEST_CASE("feature level: the client reads it from the metadata, and sends no probe", "[client][rpc]") {
  const int32_t level = GENERATE(3, 4, 5);
  fake_cluster fake{2};
  fake.on_loop([&](fake_world& w) {
    w.feature_level = level;
    w.node_feature_levels = {{1, 5}, {2, level}};
  });
  CHECK(has_feature_level_4(cluster::connect(fake.bootstrap()).value()).value() == (level >= 4));
  CHECK(level_probes(fake) == 0);
}

TEST_CASE("feature level: the client waits while all nodes have it and the cluster does not yet",
          "[client][rpc]") {
  fake_cluster fake{2};
  fake.on_loop([](fake_world& w) {
    w.feature_level = 3;
    w.node_feature_levels = {{1, 4}, {2, 4}};
  });
  settings impatient;
  impatient.set("bootstrap.servers", fake.bootstrap()).value();
  impatient.set("default.api.timeout.ms", "1000").value();
  const auto answer = has_feature_level_4(cluster::connect(impatient).value());
  REQUIRE_FALSE(answer.ok());
  CHECK(answer.error().code == ec::timed_out);
}

TEST_CASE("feature level: a node whose metadata lacks it gets the probe", "[client][rpc]") {
  const auto [refusal, has_level] = GENERATE(table<std::optional<ec>, bool>(
      {{ec::invalid_argument, true}, {ec::unsupported_version, false}, {std::nullopt, false}}));
  fake_cluster fake;
  fake.on_loop([code = refusal](fake_world& w) { w.level_probe_refusal = code; });
  CHECK(has_feature_level_4(cluster::connect(fake.bootstrap()).value()).value() == has_level);
  CHECK(level_probes(fake) == 1);
}

} // namespace pessoa::client::test
