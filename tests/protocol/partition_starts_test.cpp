// A group begins the partitions that are younger than its interest in their topic at their start, and no others.
#include "schema/feature_level.hpp"
#include "schema/records/consumer_assignment.hpp"
#include "tests/protocol/group_fixture.hpp"
#include "tests/protocol/planted_histories.hpp"

#include <random>

using namespace pessoa;
using namespace pessoa::test;

namespace {

// A group with at most one member, and the topic "t".
struct starting_group : group_world {
  std::string member;
  int32_t size = 0; // of the topic

  starting_group() { topics.level = level_with_safe_defaults; }

  void grow() { topics.set("t", ++size); }
  void join_classic(const std::vector<std::string>& names) {
    const auto id = send(join(member, write_consumer_subscription({names, {}})));
    pass(settings.first_join_delay);
    const auto joined = take<p::group_joined>(id);
    member = joined.member;
    REQUIRE(ask<p::group_synced>(sync(joined.generation, member)).error == group_error::none);
  }
  void join_newer(bool by_pattern) {
    p::consumer_group_heartbeat asked;
    asked.group = "g";
    asked.who.member = member = "m";
    asked.rebalance_timeout = 60s;
    asked.owned.emplace();
    asked.topics = by_pattern ? std::vector<std::string>{} : std::vector<std::string>{"t"};
    if (by_pattern) asked.pattern = "t.*";
    REQUIRE(ask<p::consumer_group_heard>(asked).error == group_error::none);
  }
  void go() { ask<p::group_left>(leave(std::exchange(member, {}))); }
  offset start_of(int32_t index) { return ask<p::offsets_fetched>(fetch(index)).offsets.at(0).next; }
};

// Asks only at its end, because each request lets the coordinator look at the topics.
std::string starts_history(uint32_t seed) {
  std::mt19937 random{seed};
  starting_group w;
  std::optional<int32_t> known; // the size of the topic when the group first named it
  bool has_offset = false;      // in partition 0
  for (int step = 0; step < 12; ++step) {
    if (const auto event = random() % 8; event < 3) {
      w.grow();
    } else if (event == 3) {
      w.fail_over();
    } else if (!w.member.empty()) {
      w.go();
      if (!has_offset) known.reset();
    } else if (event == 4) {
      w.send(p::delete_group{"g"});
      known.reset();
      has_offset = false;
    } else if (event == 5 && w.size > 0) {
      w.send(commit(-1, {}, 0, 7));
      known = known.value_or(w.size);
      has_offset = true;
    } else {
      event == 6 ? w.join_newer(false) : w.join_classic({"t"});
      known = known.value_or(w.size);
    }
  }
  for (int32_t index = 0; index < w.size; ++index) {
    const auto unread = index >= known.value_or(w.size) ? offset{0} : no_offset;
    if (const auto wanted = index == 0 && has_offset ? offset{7} : unread; w.start_of(index) != wanted)
      return wanted == no_offset ? "an old partition is read from its start" : "records are skipped";
  }
  return {};
}

// The next coordinator has never seen the topic missing.
std::string awaited_history(uint32_t seed) {
  starting_group w;
  seed % 2 == 0 ? w.join_newer(false) : w.join_classic({"t"});
  w.grow();
  w.fail_over();
  return w.start_of(0) == offset{0} ? "" : "records are skipped";
}

} // namespace

TEST_CASE("starts: only partitions that came after the group begin at their start", "[group]") {
  CHECK_THAT(first_broken_rule(starts_history), Catch::Equals(""));
  CHECK_THAT(first_broken_rule(awaited_history), Catch::Equals(""));
  CHECK_THAT(first_broken_rule(awaited_history, "awaited_topic_begins_at_its_end"),
             Catch::StartsWith("records are skipped"));
  CHECK_THAT(first_broken_rule(starts_history, "topic_size_is_not_stored"),
             Catch::StartsWith("records are skipped"));
  CHECK_THAT(first_broken_rule(starts_history, "every_partition_counts_as_young"),
             Catch::StartsWith("an old partition"));
}

TEST_CASE_METHOD(starting_group, "starts: a member may name a topic only after it has appeared", "[group]") {
  join_classic({"other"});
  grow();
  const bool is_replaced = GENERATE(false, true);
  if (is_replaced) go();
  join_classic({"other", "t"});
  CHECK(start_of(0) == (is_replaced ? no_offset : offset{0}));
}

TEST_CASE_METHOD(starting_group, "starts: a pattern gets the whole of a topic that appears", "[group]") {
  const bool exists = GENERATE(false, true);
  if (exists) grow();
  join_newer(true);
  grow();
  if (GENERATE(false, true)) fail_over();
  CHECK(start_of(0) == (exists ? no_offset : offset{0}));
}

TEST_CASE_METHOD(starting_group, "starts: a topic is forgotten with its last offset", "[group]") {
  grow();
  join_classic({"t"});
  go();
  grow();
  send(test::commit(-1, {}, 1, 7));
  send(p::delete_offsets{"g", {{"t", at(1)}}});
  fail_over();
  CHECK(start_of(1) == no_offset);
}

TEST_CASE_METHOD(starting_group, "starts: nothing is noted while nodes could not read it", "[group]") {
  topics.level = level_with_safe_defaults - 1;
  grow();
  send(test::commit(-1, {}, 0, 7));
  CHECK(log.size() == 1);
  topics.level = level_with_safe_defaults;
  CHECK(start_of(0) == offset{7});
  grow();
  CHECK(start_of(1) == offset{0});
}
