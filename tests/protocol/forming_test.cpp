#include "protocol/forming/founding.hpp"
#include "protocol/forming/join_list.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::protocol;
using namespace std::chrono_literals;

namespace {

// Process 1 at the first of three addresses, after a round in which all were empty.
struct founding_fixture {
  const std::vector<std::string> list{"a:1", "b:1", "c:1"};
  instant now = instant{} + 1s;
  founding rules{list, 1, now};

  founding_fixture() { hear({1, 2, 3}); }
  void hear(const std::vector<uint64_t>& processes) {
    rules.begin_round();
    for (size_t i = 0; i < processes.size(); ++i)
      rules.heard_empty(i, processes[i], list);
  }
  [[nodiscard]] std::string obstacle() const { return rules.obstacle(now).value_or("none"); }
};

} // namespace

TEST_CASE_METHOD(founding_fixture, "forming: the first address founds when all others are empty",
                 "[protocol][forming]") {
  REQUIRE(obstacle() == "none");
  SECTION("not another address") {
    hear({2, 1, 3});
    CHECK_THAT(obstacle(), Catch::Contains("first address"));
  }
  SECTION("not with a majority, however long it waits") {
    hear({1, 2});
    rules.heard_other(2, "connection refused");
    now += 24h;
    CHECK(obstacle() == "c:1: connection refused");
  }
  SECTION("not with the answers of an earlier round") {
    hear({1, 2});
    CHECK_THAT(obstacle(), Catch::Contains("c:1"));
  }
  SECTION("not if two addresses are one process") {
    hear({1, 2, 2});
    CHECK(obstacle() == "c:1: it is the same node as b:1");
  }
  SECTION("not if a list differs") {
    hear({1, 2});
    rules.heard_empty(2, 3, {"a:1", "c:1"});
    CHECK_THAT(obstacle(), Catch::Contains("another --join list"));
  }
  SECTION("not before members have had time to call") {
    now -= 1ms;
    CHECK_THAT(obstacle(), Catch::Contains("may still call"));
  }
  SECTION("not while a member calls") {
    rules.called_by_member("d:1", now);
    CHECK_THAT(obstacle(), Catch::Contains("d:1"));
    now += founding::member_memory;
    CHECK(obstacle() == "none");
  }
}

TEST_CASE_METHOD(founding_fixture, "forming: answering a founder cancels the open request to join",
                 "[protocol][forming]") {
  rules.begin_request();
  CHECK(rules.may_join());
  rules.answered_founder();
  CHECK_FALSE(rules.may_join());
  rules.begin_request();
  CHECK(rules.may_join());
}

TEST_CASE("forming: a cluster serves when its founders have registered and its voters are complete",
          "[protocol][forming]") {
  const std::vector<voter> one(1), three(3), five(5);
  CHECK_FALSE(has_formed(3, 2, {three, {}}));
  CHECK_FALSE(has_formed(3, 3, {}));
  CHECK_FALSE(has_formed(3, 3, {three, one}));
  CHECK(has_formed(3, 3, {three, {}}));
  CHECK(has_formed(2, 2, {}));
  CHECK_FALSE(has_formed(7, 7, {three, {}}));
  CHECK(has_formed(7, 7, {five, {}}));
}

TEST_CASE("forming: the join list is dialled only while a node is missing", "[protocol][forming]") {
  using places = std::vector<size_t>;
  instant now{};
  join_list list{{"a:1", "b:1", "c:1"}, now};
  CHECK(list.take_due(false, {}, now += 10s).empty());
  CHECK(list.take_due(true, {"a:1"}, now += 100ms).empty());
  CHECK(list.take_due(true, {"a:1"}, now += join_list::redial) == places{1, 2});
  CHECK(list.take_due(true, {"a:1"}, now += 10s).empty());
  list.dialled(1, false, now);
  list.dialled(2, true, now);
  CHECK(list.take_due(true, {"a:1"}, now += join_list::redial) == places{1});
  CHECK(list.take_due(true, {"a:1"}, now += join_list::redial_of_known) == places{2});
}
