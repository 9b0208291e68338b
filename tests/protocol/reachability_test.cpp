// When links that are down are reported to the leaders, and when a node counts as isolated.
#include "protocol/liveness/reachability.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::protocol;
using namespace std::chrono_literals;

namespace {

const node_id none{-1}, one{1}, two{2}, three{3};

// Node 1 of three voters; node 3 is the controller.
struct tracker_fixture {
  reachability_tracker tracker;
  node_id controller = three;
  instant now{};

  bool pass(duration span) { return tracker.update(controller, {one, two, three}, now += span); }
  bool link(node_id node, bool up) {
    tracker.link_changed(node, up, now);
    return pass(0ms);
  }
};

} // namespace

TEST_CASE_METHOD(tracker_fixture, "reachability: the controller has a moment to fence a node first",
                 "[liveness]") {
  CHECK_FALSE(link(two, false));
  CHECK_FALSE(pass(299ms));
  CHECK(pass(1ms));
  CHECK(tracker.current() == reachability{{two}, false});
  CHECK_FALSE(pass(1h));
  CHECK(link(two, true));
  CHECK(tracker.current() == reachability{});
  CHECK_FALSE(tracker.any_link_down());
}

TEST_CASE_METHOD(tracker_fixture, "reachability: an election between sites has six round trips more",
                 "[liveness]") {
  tracker = reachability_tracker{100ms};
  link(three, false);
  controller = none;
  CHECK_FALSE(pass(1099ms));
  CHECK(pass(1ms));
  CHECK(tracker.current() == reachability{{three}, true, false});
  CHECK_FALSE(pass(499ms));
  CHECK(pass(1ms));
  CHECK(tracker.current().presumed_fenced);
}

TEST_CASE_METHOD(tracker_fixture, "reachability: a node is isolated when no controller follows the lost one",
                 "[liveness]") {
  link(three, false);
  controller = none;
  CHECK_FALSE(pass(499ms));
  SECTION("an election in time") {
    controller = two;
    pass(1ms);
    CHECK(tracker.current() == reachability{{three}, false});
  }
  SECTION("none, until the link is back and the controller known") {
    pass(1ms);
    CHECK(tracker.current() == reachability{{three}, true});
    pass(500ms);
    CHECK(tracker.current().presumed_fenced);
    controller = three;
    link(three, true);
    CHECK(tracker.current() == reachability{});
  }
}

TEST_CASE_METHOD(tracker_fixture, "reachability: without a majority of the voters a node is isolated at once",
                 "[liveness]") {
  link(two, false);
  link(three, false);
  CHECK(tracker.current() == reachability{{two, three}, true});
  CHECK_FALSE(pass(1h)); // there may be no controller that could have fenced it
  controller = none;
  link(two, true);
  CHECK_FALSE(tracker.current().presumed_fenced); // the election is still to come
}

TEST_CASE_METHOD(tracker_fixture, "reachability: a slow election alone isolates nobody", "[liveness]") {
  controller = none;
  CHECK_FALSE(pass(0ms));
  CHECK_FALSE(pass(1h));
}

TEST_CASE_METHOD(tracker_fixture, "reachability: a partition is handed over once during a cut",
                 "[liveness]") {
  const partition_key first{{}, partition_id{0}}, second{{}, partition_id{1}};
  link(two, false);
  pass(1s);
  CHECK(tracker.note_leadership(first));
  pass(1h);
  CHECK_FALSE(tracker.note_leadership(first));
  CHECK(tracker.note_leadership(second));
  link(two, true);
  link(two, false);
  pass(1s);
  CHECK(tracker.note_leadership(first));
}
