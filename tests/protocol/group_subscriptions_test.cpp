// The rules that depend on the subscriptions of a group's members: restarts of static members, and the end of offsets.
#include "schema/records/consumer_assignment.hpp"
#include "tests/protocol/group_fixture.hpp"

using namespace pessoa;
using namespace pessoa::test;

namespace {

using topic_names = std::vector<std::string>;

p::join_group static_join(const std::string& instance, const consumer_subscription& subscription,
                          const std::string& member = {}) {
  auto out = join(member, write_consumer_subscription(subscription));
  out.who.instance = instance;
  out.may_skip_assign = true;
  return out;
}

// The static members "a", which leads, and "b" share the two partitions of "t". The topic "u" has no subscriber.
struct static_group : group_world {
  const consumer_subscription first_subscription{{"t"}, {{"t", {0}}}, 7};
  const consumer_subscription second_subscription{{"t"}, {{"t", {1}}}, 7};
  const partition_key in_u{topic_id{{2}}, partition_id{0}};
  std::string a, b;
  int32_t generation = 0;

  static_group() {
    topics.set("t", 2);
    topics.set("u", 1);
    settings.session_timeout_max = 24h * 100;
    rebalance(static_join("a", first_subscription), static_join("b", second_subscription));
    assign({{"t", {0}}}, {{"t", {1}}});
  }
  void rebalance(p::join_group first, p::join_group second) {
    first.session_timeout = second.session_timeout = settings.session_timeout_max / 5;
    auto one = send(first);
    auto two = send(second);
    pass(settings.first_join_delay);
    auto joined = take<p::group_joined>(one);
    a = joined.member;
    b = take<p::group_joined>(two).member;
    generation = joined.generation;
  }
  void assign(const partitions_by_topic& first, const partitions_by_topic& second) {
    auto assigns =
        sync(generation, a, {{a, write_consumer_assignment(first)}, {b, write_consumer_assignment(second)}});
    REQUIRE(ask<p::group_synced>(assigns).error == group_error::none);
    REQUIRE(ask<p::group_synced>(sync(generation, b)).error == group_error::none);
  }
  void subscribe_first(const topic_names& names) {
    rebalance(static_join("a", {names, {}}, a), static_join("b", second_subscription, b));
  }
  bool rebalances() {
    return ask<p::group_acknowledged>(heartbeat(generation, b)).error != group_error::none;
  }

  void commit_in_both_topics() {
    auto asked = test::commit(generation, a, 0, 5);
    asked.offsets.push_back({in_u, "u", offset{9}, no_epoch, {}});
    REQUIRE(ask<p::offsets_committed>(asked).offsets == std::vector(2, group_error::none));
  }
  size_t offsets_after(duration span) {
    pass(span);
    clean_up();
    return ask<p::offsets_fetched>(p::fetch_offsets{"g", std::nullopt}).offsets.size();
  }
  group_error delete_offset_in_u() {
    return ask<p::offsets_deleted>(p::delete_offsets{"g", {{"u", in_u}}}).partitions.at(0);
  }
};

} // namespace

TEST_CASE("group: a static member that restarts with the same topics causes no rebalance", "[group]") {
  static_group w;
  w.topics.set("t", 3); // an assignor may leave partitions out
  if (GENERATE(false, true)) w.fail_over();
  auto joined = w.ask<p::group_joined>(static_join("a", {{"t"}, {}}));
  CHECK(joined.generation == w.generation);
  CHECK(joined.skip_assign);
  REQUIRE(joined.members.size() == 2);
  for (auto& member : joined.members) // a leader reads them, although it does not assign
    CHECK(read_consumer_subscription(member.metadata).value_or(consumer_subscription{}).topics
          == topic_names{"t"});
  CHECK(w.ask<p::group_synced>(sync(w.generation, joined.member)).assignment
        == write_consumer_assignment({{"t", {0}}}));
  CHECK_FALSE(w.rebalances());
}

TEST_CASE("group: a static member that restarts with other topics causes a rebalance", "[group]") {
  static_group w;
  if (GENERATE(false, true)) w.fail_over();
  auto asked = static_join("a", {{"t", "later"}, {}});
  CHECK_FALSE(w.answered(w.send(asked)));
  CHECK(w.rebalances());
  w.fail_over(); // the log does not say that a rebalance has begun
  CHECK_FALSE(w.answered(w.send(asked)));
  CHECK(w.rebalances());
}

TEST_CASE("group: a static member's restart causes a rebalance when it changes the chosen protocol",
          "[group]") {
  static_group w;
  auto upgraded = [](const std::string& instance) {
    auto out = static_join(instance, {{"t"}, {}});
    out.protocols.insert(out.protocols.begin(), {"cooperative-sticky", out.protocols.front().metadata});
    return out;
  };
  w.b = w.ask<p::group_joined>(upgraded("b")).member;
  CHECK_FALSE(w.rebalances());
  CHECK_FALSE(w.answered(w.send(upgraded("a"))));
  CHECK(w.rebalances());
}

TEST_CASE(
    "group: a static member that restarts between the rounds of a cooperative rebalance starts the second",
    "[group]") {
  static_group w;
  w.rebalance(static_join("a", w.first_subscription, w.a), static_join("b", w.second_subscription, w.b));
  w.assign({}, {{"t", {1}}});
  if (GENERATE(false, true)) w.fail_over();
  CHECK_FALSE(w.answered(w.send(static_join("a", {{"t"}, {}}))));
  CHECK(w.rebalances());
}

TEST_CASE("group: a new coordinator describes members with their metadata", "[group]") {
  static_group w;
  w.fail_over();
  auto members = w.ask<p::group_description>(p::describe_group{"g"}).members;
  REQUIRE(members.size() == 2);
  CHECK(members[0].metadata == write_consumer_subscription(w.first_subscription));
  CHECK(members[1].metadata == write_consumer_subscription(w.second_subscription));
}

TEST_CASE("group: subscriptions decide which offsets can be deleted", "[group]") {
  static_group w;
  w.subscribe_first({"t", "u"});
  if (GENERATE(false, true)) w.fail_over();
  CHECK(w.delete_offset_in_u() == group_error::group_subscribed_to_topic); // not assigned yet
  w.assign({{"t", {0}}, {"u", {0}}}, {{"t", {1}}});
  w.commit_in_both_topics();
  w.subscribe_first({"t"});
  w.assign({{"t", {0}}}, {{"t", {1}}});
  CHECK(w.delete_offset_in_u() == group_error::none);
  CHECK(w.offsets_after(0s) == 1);
}

TEST_CASE("group: members that are no consumers keep all offsets from deletion", "[group]") {
  group_world w;
  auto asked = join();
  asked.protocol_type = "connect";
  w.send(asked);
  w.pass(1s);
  CHECK(w.ask<p::offsets_deleted>(p::delete_offsets{"g", {{"t", at(0)}}}).error
        == group_error::non_empty_group);
}

TEST_CASE("group: the offsets of a topic that no member subscribes to expire", "[group]") {
  static_group w;
  w.settings.offsets_retention = 7 * 24h;
  w.commit_in_both_topics();
  CHECK(w.offsets_after(1h) == 2);
  CHECK(w.offsets_after(6 * 24h) == 2);
  CHECK(w.offsets_after(24h) == 1);
  w.fail_over();
  CHECK(w.ask<p::offsets_fetched>(fetch(0)).offsets.at(0).next == offset{5});
}

TEST_CASE("group: by default, the offsets of a topic that no member subscribes to stay", "[group]") {
  static_group w;
  w.commit_in_both_topics();
  CHECK(w.offsets_after(1h) == 2);
  CHECK(w.offsets_after(30 * 24h) == 2);
}

TEST_CASE("group: an old offset outlasts a short absence of its topic's subscriber", "[group]") {
  static_group w;
  w.settings.offsets_retention = 7 * 24h;
  w.commit_in_both_topics();
  for (int round = 0; round < 2; ++round) {
    w.subscribe_first({"t", "u"});
    w.assign({{"t", {0}}, {"u", {0}}}, {{"t", {1}}});
    CHECK(w.offsets_after(8 * 24h) == 2);
    w.subscribe_first({"t"});
    w.assign({{"t", {0}}}, {{"t", {1}}});
    CHECK(w.offsets_after(1s) == 2);
    CHECK(w.offsets_after(23h) == 2);
  }
  CHECK(w.offsets_after(1h) == 1);
}

TEST_CASE("reconciled group: a new coordinator keeps the offsets of subscribed topics, and no others",
          "[group]") {
  group_world w;
  w.settings.offsets_retention = 10s;
  w.topics.set("t", 1);
  w.topics.set("u", 1);
  auto asked = commit(-1, "", 0, 5);
  asked.offsets.push_back({{topic_id{{2}}, partition_id{0}}, "u", offset{9}, no_epoch, {}});
  w.ask<p::offsets_committed>(asked);
  p::consumer_group_heartbeat joins;
  joins.group = "g";
  joins.pattern = "t.*";
  REQUIRE(w.ask<p::consumer_group_heard>(joins).error == group_error::none);
  w.fail_over();
  CHECK(w.ask<p::offsets_deleted>(p::delete_offsets{"g", {{"t", at(0)}}}).partitions.at(0)
        == group_error::group_subscribed_to_topic);
  w.clean_up();
  w.pass(11s);
  w.clean_up();
  auto left = w.ask<p::offsets_fetched>(p::fetch_offsets{"g", std::nullopt}).offsets;
  REQUIRE(left.size() == 1);
  CHECK(left[0].partition == at(0));
}
