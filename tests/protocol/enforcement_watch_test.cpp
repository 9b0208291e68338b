// A permissive cluster enforces by itself, and until its limit never shuts out a client that it has served within the wait.
#include "protocol/metadata/enforcement_watch.hpp"
#include "protocol/metadata/maintenance_rules.hpp"
#include "protocol/metadata/security_rules.hpp"
#include "schema/feature_level.hpp"
#include "tests/protocol/metadata_fixture.hpp"
#include "tests/protocol/planted_histories.hpp"

#include <random>

using namespace pessoa;
using namespace pessoa::protocol;
using namespace std::chrono_literals;

namespace {

constexpr duration quiet_wait = 30s;
const access_changed relaxing{.users = {}, .mode = security_mode::permissive};

// Three nodes that began without the secret, each with what its controller actor does.
struct watched_cluster : metadata_fixture {
  struct process {
    uint64_t id = 0;
    bool is_up = true, has_secret = true;
    std::optional<instant> tolerated_at = {};
    enforcement_watch watch{quiet_wait};
  };

  std::map<node_id, process> nodes;
  node_id controller{1};
  instant now{1h};
  uint64_t processes = 0;
  int32_t release = newest_feature_level;

  void begin() {
    must(cluster_created{cluster_id{raw_id(9)}, "test"});
    for (const bool has_secret : {false, true})
      for (int32_t id = 1; id <= 3; ++id)
        start(node_id{id}, has_secret);
  }

  void start(node_id node, bool has_secret = true) {
    nodes[node] = {.id = ++processes, .has_secret = has_secret};
    auto registration = node_record(node.value());
    registration.process = processes;
    registration.feature_level = release;
    registration.security = has_secret ? security_mode::permissive : security_mode::none;
    must(register_node(registration, image));
  }

  void lose(node_id node) {
    nodes[node].is_up = false;
    must(fence(node, image));
    must(mark_lost(image, {node}));
  }

  void serve_stranger(node_id node) {
    if (nodes[node].has_secret) nodes[node].tolerated_at = now;
  }

  [[nodiscard]] bool enforces() const { return image.access()->mode == security_mode::enforcing; }

  // Every node serves one, again and again.
  void pass_with_strangers(duration span) {
    for (const auto end = now + span; now < end && !enforces(); pass(quiet_wait / 2, 5s))
      for (const auto& [id, node] : nodes)
        serve_stranger(id);
  }

  void pass(duration span, duration step = enforcement_watch::look_interval) {
    for (const auto end = now + span; now < end && !enforces();) {
      now += step;
      for (auto& [id, node] : nodes) {
        if (!node.is_up) continue;
        node.watch.look(image, node.tolerated_at ? now - *node.tolerated_at : duration::max(), now);
        if (node.watch.time_left() == 0s) nodes[controller].watch.note_report(id, node.id, now);
      }
      if (!nodes[controller].is_up) continue;
      for (const auto& record : nodes[controller].watch.decide(image, controller, now))
        must(record);
    }
  }
};

std::string enforcement_history(uint32_t seed) {
  std::mt19937 draw{seed};
  watched_cluster cluster;
  cluster.begin();
  auto served_at = cluster.now; // clients of the open cluster
  bool is_relaxed = false;
  for (int step = 0; step < 40 && !cluster.enforces(); ++step) {
    const node_id node{static_cast<int32_t>(1 + draw() % 3)};
    const auto event = draw() % 100;
    const bool is_up = cluster.nodes[node].is_up;
    if (event < 45 && is_up) {
      // A client that comes after the last reports cannot be known.
      cluster.pass(2s);
      if (cluster.enforces()) break;
      const auto before = std::exchange(served_at, cluster.now);
      cluster.serve_stranger(node);
      cluster.pass(2s);
      if (cluster.enforces()) served_at = before;
    } else if (event < 65) {
      cluster.start(node, draw() % 8 != 0);
    } else if (event < 75) {
      cluster.nodes[node].is_up = false;
    } else if (event < 85) {
      cluster.lose(node);
    } else if (event < 99) {
      cluster.controller = node;
    } else {
      cluster.must(access_record(relaxing, cluster.image));
      is_relaxed = true;
    }
    cluster.pass(std::chrono::seconds{draw() % 15});
  }
  if (!cluster.enforces()) {
    for (int32_t id = 1; id <= 3; ++id)
      cluster.start(node_id{id});
    cluster.pass(quiet_wait + 1s);
  }
  if (!cluster.enforces()) return is_relaxed ? "" : "a quiet cluster stays permissive";
  if (is_relaxed) return "a user's choice is undone";
  return cluster.now - served_at < quiet_wait ? "a recent client is shut out" : "";
}

} // namespace

TEST_CASE("enforcement: a quiet cluster enforces, and no recent client is shut out", "[access]") {
  using test::first_broken_rule;
  CHECK_THAT(first_broken_rule(enforcement_history), Catch::Equals(""));
  for (const auto* plant :
       {"enforce_beside_a_silent_node", "lost_witness_is_ignored", "quiet_reports_never_expire"})
    CHECK_THAT(first_broken_rule(enforcement_history, plant),
               Catch::StartsWith("a recent client is shut out"));
  CHECK_THAT(first_broken_rule(enforcement_history, "relaxed_cluster_enforces"),
             Catch::StartsWith("a user's choice is undone"));
}

TEST_CASE_METHOD(watched_cluster, "enforcement: a lost node delays it by one wait", "[access]") {
  begin();
  pass(20s);
  lose(node_id{3});
  pass(quiet_wait);
  CHECK_FALSE(enforces());
  pass(1s);
  CHECK(enforces());
}

TEST_CASE_METHOD(watched_cluster,
                 "enforcement: strangers prolong the wait by at most a week, unless a user has relaxed",
                 "[access]") {
  constexpr duration day = 24h;
  const bool is_relaxed = GENERATE(false, true);
  begin();
  if (is_relaxed) must(access_record(relaxing, image));
  pass_with_strangers(6 * day);
  start(node_id{2});
  lose(node_id{3});
  pass_with_strangers(day + quiet_wait / 2);
  CHECK_FALSE(enforces());
  pass_with_strangers(quiet_wait);
  CHECK(enforces() != is_relaxed);
}

TEST_CASE_METHOD(watched_cluster, "enforcement: suspended nodes have not watched", "[access]") {
  begin();
  pass(1s);
  now += 1h;
  pass(20s);
  CHECK_FALSE(enforces());
}

TEST_CASE_METHOD(watched_cluster, "enforcement: it and the choice against it wait for the upgrade",
                 "[access]") {
  release = oldest_feature_level;
  begin();
  pass(2 * quiet_wait);
  CHECK_FALSE(enforces());
  CHECK_THAT(check_access_change(relaxing, image).error().message, Catch::Contains("upgrade node 1"));
  release = newest_feature_level;
  for (int32_t id = 1; id <= 3; ++id)
    start(node_id{id});
  pass(quiet_wait + 1s);
  CHECK(enforces());
}

TEST_CASE_METHOD(watched_cluster, "enforcement: a snapshot keeps the choice to relax", "[access]") {
  begin();
  must(access_record(relaxing, image));
  access_state copy;
  for (const auto& change : image.access()->as_changes())
    copy.apply(change);
  CHECK(copy.relaxed);
}
