#include "services/reports/event_order.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;

namespace {

client::node_event event(int32_t recorded_by, int64_t time_ms, int64_t index, const std::string& kind) {
  client::node_event made;
  made.recorded_by = recorded_by;
  made.time_ms = time_ms;
  made.index = index;
  made.kind = kind;
  made.from_metadata = kind == "fenced";
  made.node = 3;
  return made;
}

std::string kinds(const std::vector<client::node_event>& events) {
  std::string text;
  for (auto& one : events)
    text += one.kind + " ";
  return text;
}

} // namespace

TEST_CASE("event_order: a slow clock does not put an election before its cause", "[events]") {
  auto merged = reports::event_order{}.merge(
      {event(2, 100, 8, "elected"), event(1, 5000, 6, "link_down"), event(1, 5010, 7, "fenced")});
  CHECK(kinds(merged) == "link_down fenced elected ");
}

TEST_CASE("event_order: a node with old metadata is placed by its time", "[events]") {
  auto merged = reports::event_order{}.merge(
      {event(3, 9000, 6, "link_up"), event(1, 5010, 7, "fenced"), event(2, 5020, 8, "elected")});
  CHECK(kinds(merged) == "fenced elected link_up ");
}

TEST_CASE("event_order: a metadata record is returned once, with its earliest time", "[events]") {
  reports::event_order order;
  auto merged = order.merge({event(2, 5012, 7, "fenced"), event(1, 5010, 7, "fenced")});
  REQUIRE(merged.size() == 1);
  CHECK(merged.front().time_ms == 5010);
  CHECK(order.merge({event(3, 9000, 7, "fenced")}).empty());
}
