#include "protocol/group/group_member.hpp"

#include "schema/records/consumer_assignment.hpp"
#include "tests/protocol/group_fixture.hpp"

#include <numeric>
#include <random>

using namespace pessoa;
using namespace pessoa::test;

namespace {

// Clients whose nodes speak for them, and the coordinator that they speak to.
class members_world {
public:
  struct client {
    std::optional<p::group_member> member; // none: it has no connection
    p::topic_parts reads, to_give_up;
    p::request_id asked = 0;
    uint64_t connection = 0;
    std::string id, rack;
    int32_t generation = -1;
    bool slow = false;   // gives nothing up
    bool silent = false; // is not heard
    bool lost = false;   // others may read what it reads
    std::optional<error> end;
  };

  group_world group;
  std::map<std::string, int32_t> topics{{"t", 6}};
  std::map<int, client> clients;

  void connect(int who, duration session = 3s, duration release = 20s) {
    auto& c = clients[who];
    c.connection = ++connections_;
    c.asked = 0;
    c.end.reset();
    p::member_options options;
    options.group = "g";
    options.who.member = c.id;
    options.client_id = "c" + std::to_string(who);
    options.rack = c.rack;
    options.session = session;
    options.release = release;
    c.member.emplace(options, std::vector<std::string>{"t"}, c.reads, c.generation, group.now);
    c.to_give_up.clear();
  }

  // Everybody does what there is to do, and time goes by.
  void pass(duration span) {
    for (auto end = group.now + span; group.now < end;) {
      for (int turns = 0; turns < 20; ++turns)
        for (auto& [who, c] : clients)
          if (c.member) act(who, c);
      group.pass(20ms);
    }
  }

  void fail_over() {
    group.fail_over();
    for (auto& [who, c] : clients) {
      if (!c.member) continue;
      c.asked = 0;
      c.member->answered(error{ec::not_leader, "moved"}, group.now);
    }
  }

  [[nodiscard]] std::vector<size_t> shares() const {
    std::vector<size_t> out;
    for (auto& [who, c] : clients)
      out.push_back(c.reads.size());
    return out;
  }
  [[nodiscard]] size_t read() const {
    p::topic_parts all;
    for (auto& [who, c] : clients)
      all.insert(c.reads.begin(), c.reads.end());
    return all.size();
  }

private:
  void act(int who, client& c) {
    if (!c.silent) c.member->heard(group.now);
    if (c.asked != 0 && group.answered(c.asked)) {
      auto answer = group.answers.at(c.asked);
      group.answers.erase(std::exchange(c.asked, 0));
      c.member->answered(answer, group.now);
    }
    auto sizes = [&](const std::string& topic) { return topics[topic]; };
    auto racks = [](const p::topic_part& part) {
      return std::set<std::string>{part.second % 2 == 0 ? "even" : "odd"};
    };
    auto orders = c.member->next(group.now, sizes, racks);
    c.to_give_up.insert(orders.give_up.begin(), orders.give_up.end());
    c.lost = c.lost || orders.lost;
    if (!c.slow && !c.to_give_up.empty()) {
      for (auto& part : c.to_give_up)
        c.reads.erase(part);
      c.member->given_up(std::exchange(c.to_give_up, {}));
    }
    if (c.reads.empty()) c.lost = false;
    if (orders.assigned) {
      c.id = c.member->id();
      c.generation = c.member->generation();
    }
    for (auto& part : orders.take_up) {
      for (auto& [other, d] : clients) {
        INFO(other << " reads " << part.second << ", which " << who << " takes up");
        CHECK((d.lost || d.silent || !d.member || !d.reads.contains(part)));
      }
      c.reads.insert(part);
    }
    if (orders.ask) {
      if (c.asked != 0) group.groups->abandon(c.asked, "g", group.now, group.wall);
      c.asked = group.send(std::move(*orders.ask), c.connection);
    }
    if (!orders.end) return;
    c.end = orders.end;
    c.member.reset();
    if (c.end->code == ec::not_leader) connect(who); // with what it has
  }

  uint64_t connections_ = 0;
};

} // namespace

TEST_CASE("group member: two share a topic, a third gets its part, and nothing that stays is given up",
          "[group]") {
  members_world w;
  w.connect(1);
  w.connect(2);
  w.pass(2s);
  REQUIRE(w.shares() == std::vector<size_t>{3, 3});
  auto one = w.clients[1].reads, two = w.clients[2].reads;
  w.connect(3);
  w.pass(1s);
  REQUIRE(w.shares() == std::vector<size_t>{2, 2, 2});
  CHECK(std::includes(one.begin(), one.end(), w.clients[1].reads.begin(), w.clients[1].reads.end()));
  CHECK(std::includes(two.begin(), two.end(), w.clients[2].reads.begin(), w.clients[2].reads.end()));
}

TEST_CASE("group member: others take over from who leaves at once, and from who dies after its session",
          "[group]") {
  members_world w;
  for (int who : {1, 2, 3})
    w.connect(who);
  w.pass(2s);
  w.clients[1].reads.clear(); // it stops reading, then it leaves
  w.clients[1].member->leave();
  w.pass(200ms);
  w.clients.erase(1);
  w.pass(800ms);
  CHECK(w.shares() == std::vector<size_t>{3, 3});
  w.clients.erase(2);
  w.pass(2500ms);
  CHECK(w.read() == 3);
  w.pass(1500ms);
  CHECK(w.read() == 6);
}

TEST_CASE("group member: what is given up while the group waits for others is read by somebody else",
          "[group]") {
  members_world w;
  w.connect(1);
  w.connect(2);
  w.pass(2s);
  w.clients[1].slow = true;
  w.connect(3);
  w.pass(1s);
  REQUIRE(w.clients[1].to_give_up.size() == 1);
  w.clients.erase(2);
  w.connect(4); // the group waits for the dead one, and the slow one has said that it still reads three
  w.pass(1s);
  REQUIRE(w.clients[1].reads.size() == 3);
  w.clients[1].slow = false;
  w.pass(5s);
  CHECK(w.shares() == std::vector<size_t>{2, 2, 2});
}

TEST_CASE("group member: who comes back within its session goes on with what it has", "[group]") {
  members_world w;
  w.connect(1);
  w.connect(2);
  w.pass(2s);
  auto before = w.clients[2].reads;
  auto id = w.clients[2].id;
  w.clients[2].member.reset();
  w.pass(2s);
  w.connect(2);
  w.pass(2s);
  CHECK(w.clients[2].id == id);
  CHECK(w.clients[2].reads == before);
  CHECK(w.shares() == std::vector<size_t>{3, 3});
}

TEST_CASE("group member: who comes back too late lets go of everything, and joins anew", "[group]") {
  members_world w;
  w.connect(1);
  w.connect(2);
  w.pass(2s);
  auto id = w.clients[2].id;
  w.clients[2].member.reset();
  w.pass(5s);
  CHECK(w.clients[1].reads.size() == 6);
  w.clients[2].lost = true;
  w.connect(2);
  w.pass(2s);
  CHECK(w.clients[2].id != id);
  CHECK(w.shares() == std::vector<size_t>{3, 3});
}

TEST_CASE("group member: who has lost its place asks nothing until its client has let go", "[group]") {
  members_world w;
  w.connect(1);
  w.pass(1s);
  w.clients[1].member.reset();
  w.pass(5s);
  w.clients[1].lost = w.clients[1].slow = true;
  w.connect(1);
  w.pass(1s);
  auto& member = *w.clients[1].member;
  CHECK(member.lost());
  CHECK(member.next_deadline() > w.group.now + 1s);
  w.clients[1].slow = false;
  w.pass(2s);
  CHECK_FALSE(member.lost());
  CHECK(w.shares() == std::vector<size_t>{6});
}

TEST_CASE(
    "group member: who does not let go keeps its partition until its time is up, and the others read on",
    "[group]") {
  members_world w;
  w.connect(1, 3s, 10s);
  w.pass(1s);
  REQUIRE(w.clients[1].reads.size() == 6);
  w.clients[1].slow = true;
  w.connect(2, 3s, 10s);
  w.pass(5s);
  CHECK(w.shares() == std::vector<size_t>{6, 0});
  w.clients[1].lost = true; // from now on
  w.pass(8s);
  REQUIRE(w.clients[1].end);
  CHECK(w.clients[1].end->code == ec::timed_out);
  CHECK(w.clients[2].reads.size() == 6);
}

TEST_CASE("group member: partitions that are added are read, those of a topic that is gone are given up",
          "[group]") {
  members_world w;
  w.connect(1);
  w.connect(2);
  w.pass(2s);
  w.topics["t"] = 9;
  w.pass(1s);
  CHECK(w.read() == 9);
  w.topics["t"] = 0;
  w.pass(1s);
  CHECK(w.read() == 0);
}

TEST_CASE("group member: in a group with a member that gives up everything, all do before they join",
          "[group]") {
  members_world w;
  w.connect(1);
  w.pass(1s);
  // It knows one way only, as kcat does.
  auto foreign = join({}, std::string{"\0\0\0\0\0\1\0\1t\xff\xff\xff\xff", 13});
  auto asked = w.group.send(foreign);
  w.pass(1s);
  auto joined = w.group.take<p::group_joined>(asked);
  REQUIRE(joined.protocol == "range");
  // The first had all when the other came: it has given up what is the other's, and both join again.
  auto part = w.group.ask<p::group_synced>(sync(joined.generation, joined.member));
  CHECK(part.error == group_error::rebalance_in_progress);
  REQUIRE(w.group.ask<p::group_acknowledged>(heartbeat(joined.generation, joined.member)).error
          == group_error::rebalance_in_progress);
  CHECK(w.clients[1].reads.empty());
  foreign.who.member = joined.member;
  asked = w.group.send(foreign);
  w.pass(1s);
  joined = w.group.take<p::group_joined>(asked);
  part = w.group.ask<p::group_synced>(sync(joined.generation, joined.member));
  CHECK(w.clients[1].reads.size() == 3);
  CHECK(part.assignment.size() > assignment_of({}).size());
}

TEST_CASE("group member: a commit while the group changes waits, one of a partition that is gone is refused",
          "[group]") {
  members_world w;
  w.connect(1);
  w.connect(2);
  w.pass(2s);
  auto& one = *w.clients[1].member;
  auto mine = w.clients[1].reads.begin()->second, other = w.clients[2].reads.begin()->second;
  auto store = [&](int32_t partition) {
    auto asked = one.commit({{at(partition), "t", offset{7}, no_epoch, {}}});
    REQUIRE(asked);
    return w.group.ask<p::offsets_committed>(*asked, w.clients[1].connection).offsets.front();
  };
  CHECK(store(mine) == group_error::none);
  auto why = store(other);
  CHECK(why == group_error::partition_moved);
  CHECK_FALSE(one.may_pass(why, one.generation()));
  CHECK(one.may_pass(why, one.generation() - 1));
  CHECK(one.may_pass(group_error::rebalance_in_progress, one.generation()));
}

TEST_CASE("group member: whatever happens, no two read a partition, and in the end all are read evenly",
          "[group]") {
  for (unsigned seed = 1; seed <= 60; ++seed) {
    INFO("seed " << seed);
    std::mt19937 random{seed};
    members_world w;
    for (int step = 0; step < 25; ++step) {
      int who = static_cast<int>(random() % 5);
      auto known = w.clients.find(who);
      switch (random() % 6) {
      case 0:
      case 1:
        if (known == w.clients.end()) w.connect(who);
        break;
      case 2: // it dies
        if (known != w.clients.end()) w.clients.erase(known);
        break;
      case 3: // its connection breaks for a moment
        if (known != w.clients.end() && known->second.member) {
          w.pass(100ms);
          w.connect(who);
        }
        break;
      case 4:
        w.fail_over();
        break;
      default:
        w.topics["t"] = 6 + static_cast<int32_t>(random() % 4);
      }
      w.pass(std::chrono::milliseconds{random() % 1500});
    }
    if (w.clients.empty()) w.connect(1);
    w.pass(10s);
    auto shares = w.shares();
    CHECK(w.read() == static_cast<size_t>(w.topics["t"]));
    CHECK(std::accumulate(shares.begin(), shares.end(), size_t{0}) == w.read());
    auto [least, most] = std::minmax_element(shares.begin(), shares.end());
    CHECK(*most - *least <= 1);
  }
}

TEST_CASE("group member: it gets partitions with a replica in its rack", "[group]") {
  members_world w;
  w.clients[1].rack = "odd";
  w.clients[2].rack = "even";
  w.connect(1);
  w.connect(2);
  w.pass(2s);
  CHECK(w.clients[1].reads == p::topic_parts{{"t", 1}, {"t", 3}, {"t", 5}});
  CHECK(w.clients[2].reads == p::topic_parts{{"t", 0}, {"t", 2}, {"t", 4}});
}

TEST_CASE("group member: it shares with members of Kafka's newer protocol as with others", "[group]") {
  members_world w;
  w.group.topics.set("t", 6);
  w.connect(1);
  w.connect(2);
  w.pass(2s);
  REQUIRE(w.shares() == std::vector<size_t>{3, 3});
  auto one = w.clients[1].reads, two = w.clients[2].reads;

  p::consumer_group_heartbeat says;
  says.group = "g";
  says.who.member = "new";
  says.rebalance_timeout = 60s;
  says.topics = std::vector<std::string>{"t"};
  says.owned.emplace();
  auto live = [&] {
    auto told = w.group.ask<p::consumer_group_heard>(says);
    REQUIRE(told.error == group_error::none);
    says.epoch = told.epoch;
    if (told.assignment) says.owned = told.assignment;
    w.pass(500ms);
  };
  for (int i = 0; i < 6; ++i)
    live();
  CHECK(says.owned->size() == 2);
  CHECK(w.shares() == std::vector<size_t>{2, 2});
  CHECK(std::includes(one.begin(), one.end(), w.clients[1].reads.begin(), w.clients[1].reads.end()));
  CHECK(std::includes(two.begin(), two.end(), w.clients[2].reads.begin(), w.clients[2].reads.end()));
  for (auto& [topic, index] : w.clients[1].reads)
    CHECK_FALSE(says.owned->contains(at(index)));

  says.epoch = p::consumer_group_heartbeat::leaves;
  w.group.ask<p::consumer_group_heard>(says);
  w.pass(2s);
  CHECK(w.shares() == std::vector<size_t>{3, 3});
}

TEST_CASE("group member: word of a change spares the wait for the next heartbeat", "[group]") {
  // Several moments, because one of them may lie just before a heartbeat.
  auto settled_for = GENERATE(5000ms, 5100ms, 5200ms);
  members_world w;
  w.connect(1);
  w.connect(2);
  w.pass(settled_for);
  REQUIRE(w.clients[1].reads.size() == 3);
  w.clients[2].reads.clear();
  w.clients[2].member->leave();
  w.pass(20ms);
  w.clients[1].member->group_changes();
  w.pass(20ms);
  CHECK(w.clients[1].reads.size() == 6);
}

TEST_CASE("group member: a refused commit is not repeated while the group waits for its client", "[group]") {
  members_world w;
  w.connect(1);
  w.pass(1s);
  w.clients[1].slow = true;
  auto eager = w.group.send(join({}, write_consumer_subscription({{"t"}, {}})));
  w.pass(1s);
  w.group.send(leave(w.group.take<p::group_joined>(eager).member));
  w.pass(1s);
  REQUIRE(w.clients[1].to_give_up.size() == 6);
  auto& member = *w.clients[1].member;
  CHECK_FALSE(member.may_pass(group_error::illegal_generation, member.generation()));
}

TEST_CASE("group member: a leader assigns by range when the group has chosen that", "[group]") {
  const instant now{1s};
  const p::topic_sizes three = [](const std::string&) { return 3; };
  p::group_member leader{{.group = "g"}, {"t", "u"}, {}, -1, now};
  REQUIRE(leader.next(now, three).ask);
  p::group_joined joined;
  joined.member = "a";
  joined.protocol = "range";
  for (const auto* id : {"a", "b"}) {
    joined.members.emplace_back().member = id;
    joined.members.back().metadata = write_consumer_subscription({{"t", "u"}});
  }
  leader.answered(p::group_answer{joined}, now);
  const auto sync = std::get<p::sync_group>(*leader.next(now, three).ask);
  CHECK(read_consumer_assignment(sync.assignments.at(0).second)
        == partitions_by_topic{{"t", {0, 1}}, {"u", {0, 1}}});
}
