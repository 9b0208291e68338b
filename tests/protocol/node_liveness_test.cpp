#include "protocol/liveness/node_liveness.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::protocol;
using namespace std::chrono_literals;

namespace {

struct observer {
  instant now{1h};
  liveness_settings settings{.heartbeat = 100ms};
  node_liveness node{settings, now};

  // Looks every heartbeat; nothing is heard.
  std::optional<liveness_change> silence(duration d) {
    for (auto end = now + d; now < end;) {
      now += settings.heartbeat;
      if (auto change = node.look(now)) return change;
    }
    return std::nullopt;
  }
};

const node_life first{directory_id{{1}}, 11}, second{directory_id{{1}}, 12};

} // namespace

TEST_CASE("liveness: a node is down after a lease of silence, and that is told once", "[liveness]") {
  observer o;
  REQUIRE(o.node.linked(first, 1) == std::vector<liveness_change>{{first, 1, true, {}}});
  CHECK_FALSE(o.silence(900ms));
  auto change = o.silence(100ms);
  REQUIRE(change);
  CHECK_FALSE(change->up);
  CHECK(change->life == first);
  CHECK(change->why == "no heartbeat for 1 s");
  CHECK_FALSE(o.silence(10s));
  CHECK_FALSE(o.node.ended("connection refused"));
}

TEST_CASE("liveness: any byte keeps a node up", "[liveness]") {
  observer o;
  o.node.linked(first, 1);
  for (int i = 0; i < 20; ++i) {
    REQUIRE_FALSE(o.silence(900ms));
    o.node.heard();
  }
  CHECK(o.node.is_up());
}

TEST_CASE("liveness: silence while our own loop was held up counts as one heartbeat", "[liveness]") {
  observer o;
  o.node.linked(first, 1);
  for (int i = 0; i < 5; ++i) {
    o.now += 10s;
    REQUIRE_FALSE(o.node.look(o.now));
  }
  CHECK(o.node.silence() < o.settings.lease);
  CHECK(o.silence(300ms));
}

TEST_CASE("liveness: a broken link to the same process is a new generation and nothing else", "[liveness]") {
  observer o;
  o.node.linked(first, 1);
  o.node.broken();
  CHECK_FALSE(o.silence(500ms));
  CHECK(o.node.is_up());
  CHECK(o.node.linked(first, 3) == std::vector<liveness_change>{{first, 3, true, {}}});
}

TEST_CASE("liveness: another process behind the link is the end of the one before", "[liveness]") {
  observer o;
  o.node.linked(first, 1);
  auto changes = o.node.linked(second, 2);
  REQUIRE(changes.size() == 2);
  CHECK(changes[0].life == first);
  CHECK_FALSE(changes[0].up);
  CHECK(changes[1] == liveness_change{second, 2, true, {}});
}

TEST_CASE("liveness: a refusal is the end at once, also of a node that was never reached", "[liveness]") {
  observer o;
  auto change = o.node.ended("connection refused");
  REQUIRE(change);
  CHECK(change->life.process == 0);
  CHECK(change->why == "connection refused");
  o.node.linked(first, 1);
  CHECK(o.node.ended("connection refused")->life == first);
}

TEST_CASE("liveness: a node that answers and cannot be linked in both directions is down", "[liveness]") {
  observer o;
  o.node.linked(first, 1);
  o.node.broken();
  std::optional<liveness_change> change;
  auto began = o.now;
  while (!change && o.now < began + 10s) {
    o.node.heard();
    change = o.silence(100ms);
  }
  REQUIRE(change);
  CHECK(o.now - began == 1s);
  CHECK_FALSE(change->up);
}
