// Kafka's newer protocol of groups: members that the coordinator assigns to.
#include "schema/seams/random.hpp"
#include "tests/protocol/group_fixture.hpp"

#include <list>

using namespace pessoa;
using namespace pessoa::test;

namespace {

using beat = p::consumer_group_heartbeat;
using heard = p::consumer_group_heard;
using parts = std::set<partition_key>;

// A consumer: it says all when it joins, then what has changed; it reads what it was told last.
struct consumer {
  group_world& w;
  std::string id;
  std::vector<std::string> topics{"t"};
  std::optional<std::string> instance = {}, pattern = {}, assignor = {};
  uint64_t connection = 1;
  int32_t epoch = 0;
  parts reads = {};
  std::optional<parts> said = {};

  [[nodiscard]] beat next() const {
    beat out;
    out.group = "g";
    out.who = {id, instance};
    out.epoch = epoch;
    if (epoch == beat::joins || !said) {
      out.client_id = "c";
      out.rebalance_timeout = 60s;
      out.topics = topics;
      out.pattern = pattern;
      out.assignor = assignor;
    }
    if (said != reads) out.owned = reads;
    return out;
  }
  void take(const heard& answer) {
    if (answer.error == group_error::none) {
      said = reads;
      epoch = answer.epoch;
      if (answer.assignment) reads = *answer.assignment;
    } else {
      epoch = beat::joins;
      reads.clear();
      said.reset();
    }
  }
  heard live() {
    auto answer = w.ask<heard>(next(), connection);
    take(answer);
    return answer;
  }
  group_error leave(int32_t how = beat::leaves) {
    auto last = next();
    last.epoch = how;
    return w.ask<heard>(last, connection).error;
  }
  [[nodiscard]] size_t count() const { return reads.size(); }
};

p::commit_offsets commit_of(const consumer& who, int32_t partition, int64_t next) {
  return {"g", who.epoch, {who.id, {}}, {{at(partition), "t", offset{next}, no_epoch, ""}}};
}
group_error commit_error(group_world& w, const p::commit_offsets& asked, uint64_t connection = 1) {
  return w.ask<p::offsets_committed>(asked, connection).offsets.at(0);
}

struct group_of_topics : group_world {
  group_of_topics() { topics.set("t", 4); }
  consumer a{*this, "a"}, b{*this, "b"};
};

} // namespace

TEST_CASE("reconciled group: a partition is given away when its reader has let go of it", "[groups]") {
  group_of_topics w;
  auto first = w.a.live();
  CHECK(first.epoch == 1);
  CHECK(w.a.reads == parts{at(0), at(1), at(2), at(3)});
  CHECK(w.b.live().assignment == parts{}); // nothing is free
  CHECK(w.a.live().epoch == first.epoch);  // it has to let go first
  CHECK(w.a.count() == 2);
  w.b.live();
  CHECK(w.b.count() == 0);
  auto settled = w.a.live(); // says what it still reads
  CHECK(settled.epoch == 2);
  CHECK_FALSE(settled.assignment);
  CHECK(w.ask<p::group_description>(p::describe_group{"g"}).state == "Reconciling");
  w.b.live();
  CHECK(w.b.count() == 2);
  auto told = w.ask<p::group_description>(p::describe_group{"g"});
  CHECK(told.state == "Stable");
  CHECK(told.protocol == "uniform");
  CHECK(told.type == p::group_type::reconciled);
  REQUIRE(told.members.size() == 2);
  CHECK(told.members[0].owned == w.a.reads);
  CHECK(w.a.leave() == group_error::none);
  w.b.live();
  CHECK(w.b.count() == 4);
}

TEST_CASE("reconciled group: who is silent, or does not let go, loses its place", "[groups]") {
  group_of_topics w;
  w.a.live();
  CHECK(commit_error(w, commit_of(w.a, 3, 7)) == group_error::none);
  w.b.live();
  SECTION("silent for its session") {
    for (int i = 0; i < 50; ++i) {
      w.pass(1s);
      w.b.live();
    }
  }
  SECTION("its connection ends") {
    w.groups->lose_connection("g", "a", 7, w.now); // an earlier one
    w.pass(11s);
    CHECK(w.b.live().error == group_error::none);
    CHECK(w.b.count() == 0);
    w.groups->lose_connection("g", "a", 1, w.now);
    w.pass(11s);
    w.b.live();
  }
  SECTION("reads on what it was asked to give up") {
    w.a.live();
    w.a.said = w.a.reads = {at(0), at(1), at(2), at(3)}; // it says nothing new
    for (int i = 0; i < 61; ++i) {
      w.pass(1s);
      w.b.live();
      if (i < 59) REQUIRE(w.ask<heard>(w.a.next()).error == group_error::none);
    }
  }
  CHECK(w.b.count() == 4);
  CHECK(commit_error(w, commit_of(w.a, 3, 5)) == group_error::unknown_member_id);
  CHECK(w.a.live().error == group_error::unknown_member_id);
  p::fetch_offsets asks{"g", std::vector{at(3)}, "b", w.b.epoch};
  CHECK(w.ask<p::offsets_fetched>(asks).offsets.at(0).next == offset{7});
  asks.epoch += 5;
  CHECK(w.ask<p::offsets_fetched>(asks).error == group_error::stale_member_epoch);
}

TEST_CASE("reconciled group: a member with another epoch is fenced, unless an answer was lost", "[groups]") {
  group_of_topics w;
  w.a.live();
  w.b.live();
  w.a.live();
  auto before = w.a; // has let go, and does not hear the answer
  w.a.live();
  REQUIRE(w.a.epoch > before.epoch);
  CHECK(commit_error(w, commit_of(before, 0, 1)) == group_error::none); // nobody else has it
  auto again = before.next();
  again.owned = before.reads;
  CHECK(w.ask<heard>(again).epoch == w.a.epoch);
  again.owned.reset();
  CHECK(w.ask<heard>(again).error == group_error::fenced_member_epoch);
  again = w.a.next();
  again.epoch += 1;
  CHECK(w.ask<heard>(again).error == group_error::fenced_member_epoch);
  again.epoch = -3;
  CHECK(w.ask<heard>(again).error == group_error::invalid_request);

  // Back with its old id, it begins anew: what it sent before does not count.
  auto earlier = commit_of(w.a, 0, 5);
  w.a.epoch = beat::joins;
  w.a.live();
  CHECK(w.a.count() == 2);
  CHECK(commit_error(w, earlier) == group_error::stale_member_epoch);
  CHECK(commit_error(w, commit_of(w.a, 0, 6), 2) == group_error::none);
  CHECK(commit_error(w, commit_of(w.a, 0, 4), 1) == group_error::rebalance_in_progress);
  w.b.live();
  auto foreign = w.b.reads.begin()->index.value();
  CHECK(commit_error(w, commit_of(w.a, foreign, 1), 2) == group_error::partition_moved);
}

TEST_CASE("reconciled group: a static member that steps out finds its part again", "[groups]") {
  group_of_topics w;
  w.a.instance = "i";
  w.a.live();
  w.b.live();
  w.a.live();
  w.a.live();
  w.b.live();
  consumer next{w, "a2"};
  next.instance = "i";
  CHECK(next.live().error == group_error::unreleased_instance_id);
  CHECK(w.a.leave(beat::steps_out) == group_error::none);
  w.b.live();
  CHECK(w.b.count() == 2);
  CHECK(next.live().error == group_error::none);
  CHECK(next.reads == w.a.reads);
  CHECK(w.a.live().error == group_error::fenced_instance_id);
  auto removed = w.ask<p::group_left>(p::leave_group{"g", {{"", "i"}, {"nobody", {}}}});
  CHECK(removed.members == std::vector{group_error::none, group_error::unknown_member_id});
  w.b.live();
  CHECK(w.b.count() == 4);
}

TEST_CASE("reconciled group: members choose an assignor of the coordinator", "[groups]") {
  group_of_topics w;
  w.topics.set("u", 3);
  w.a.assignor = "mine";
  CHECK(w.a.live().error == group_error::unsupported_assignor);
  for (auto* who : {&w.a, &w.b}) {
    who->assignor = "range";
    who->topics = {"u", "t", "nowhere"};
  }
  for (int i = 0; i < 3; ++i)
    for (auto* who : {&w.a, &w.b})
      who->live();
  auto u = [&](int32_t i) { return partition_key{w.topics.find("u")->id, partition_id{i}}; };
  CHECK(w.a.reads == parts{at(0), at(1), u(0), u(1)});
  CHECK(w.b.reads == parts{at(2), at(3), u(2)});
  CHECK(w.ask<p::group_description>(p::describe_group{"g"}).protocol == "range");
}

TEST_CASE("reconciled group: topics that come, grow and go are shared at the next heartbeat", "[groups]") {
  group_of_topics w;
  w.a.topics = {};
  w.a.pattern = "(";
  CHECK(w.a.live().error == group_error::invalid_regular_expression);
  w.a.pattern = "t|logs-.*";
  w.a.live();
  CHECK(w.a.count() == 4);
  w.topics.set("logs-1", 2);
  w.topics.set("other", 2);
  w.a.live();
  CHECK(w.a.count() == 6);
  w.topics.set("t", 5);
  w.a.live();
  CHECK(w.a.count() == 7);
  auto epoch = w.a.epoch;
  w.topics.set("other", 3);
  CHECK_FALSE(w.a.live().assignment);
  CHECK(w.a.epoch == epoch);
  w.topics.remove("t");
  w.a.live();
  w.a.live();
  CHECK(w.a.count() == 2);
  CHECK(w.ask<p::offsets_deleted>(p::delete_offsets{"g", {{"logs-1", at(0)}}}).partitions.at(0)
        == group_error::group_subscribed_to_topic);
}

TEST_CASE("reconciled group: an empty group changes its protocol, a living one does not", "[groups]") {
  group_of_topics w;
  auto type = [&] { return w.ask<p::groups_listed>(p::list_groups{}).groups.at(0).type; };
  w.a.live();
  CHECK(w.ask<p::group_joined>(join()).error == group_error::inconsistent_group_protocol);
  CHECK(commit_error(w, commit(-1, "", 0, 1)) == group_error::unknown_member_id);
  auto epoch = w.a.epoch;
  CHECK(w.a.leave() == group_error::none);
  CHECK(type() == p::group_type::reconciled);
  CHECK(commit_error(w, commit(-1, "", 0, 1)) == group_error::none);

  two_members classic{w};
  CHECK(classic.generation > epoch);
  CHECK(type() == p::group_type::classic);
  CHECK(w.b.live().error == group_error::group_id_not_found);
  w.ask<p::group_left>(p::leave_group{"g", {{classic.first, {}}, {classic.second, {}}}});
  w.b.live();
  CHECK(w.b.epoch > classic.generation);
  CHECK(w.b.count() == 4);
}

// Members come, go, die, lose answers and change their coordinator. Nobody ever reads what another one reads, and in the end all
// share alike.
TEST_CASE("reconciled group: a partition has one reader, whatever happens", "[groups]") {
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    seeded_random random{seed};
    group_of_topics w;
    std::list<consumer> all;
    int born = 0;
    uint64_t connection = 1;
    auto check = [&] {
      std::map<partition_key, std::string> readers;
      for (auto& who : all)
        for (auto& partition : who.reads)
          REQUIRE(readers.emplace(partition, who.id).second);
    };
    for (int step = 0; step < 150; ++step) {
      auto what = random.below(20);
      if (all.empty() || (what == 0 && all.size() < 6)) {
        all.push_back({w, "m" + std::to_string(++born)});
        all.back().connection = ++connection;
        all.back().assignor = random.below(4) == 0 ? "range" : "uniform";
        continue;
      }
      auto which = std::next(all.begin(), static_cast<std::ptrdiff_t>(random.below(all.size())));
      auto& who = *which;
      if (what == 1) {
        who.leave();
        all.erase(which);
      } else if (what == 2) { // dies; the others live on
        all.erase(which);
        for (int second = 0; second < 50; ++second) {
          w.pass(1s);
          for (auto& each : all)
            each.live();
        }
      } else if (what == 3) {
        w.topics.set("t", static_cast<int32_t>(w.topics.find("t")->partitions + random.below(3)));
      } else if (what <= 5) { // the answer is lost, and the coordinator perhaps
        w.hold = what == 5;
        w.send(who.next(), who.connection);
        if (w.hold) w.fail_over(random.below(2) == 0);
        w.hold = false;
        for (auto& each : all)
          if (what == 5 || &each == &who) {
            each.connection = ++connection;
            each.said.reset(); // it says all again
          }
      } else {
        who.live();
      }
      check();
    }
    for (int round = 0; round < 8; ++round)
      for (auto& who : all) {
        who.live();
        check();
      }
    size_t least = SIZE_MAX, most = 0, sum = 0;
    for (auto& who : all) {
      least = std::min(least, who.count());
      most = std::max(most, who.count());
      sum += who.count();
    }
    if (all.empty()) continue;
    CHECK(most - least <= 1);
    CHECK(sum == static_cast<size_t>(w.topics.find("t")->partitions));
  }
}
