#include "tests/protocol/group_fixture.hpp"

#include "protocol/coordinator/log_shortening.hpp"
#include "schema/seams/random.hpp"

#include <set>

using namespace pessoa;
using namespace pessoa::test;

namespace {

int64_t committed(group_world& w, int32_t partition) {
  return w.ask<p::offsets_fetched>(fetch(partition)).offsets.at(0).next.value();
}

std::vector<group_error> all(group_error why) { return {why}; }

} // namespace

TEST_CASE("group: what is committed is read back as it was written", "[group]") {
  group_world w;
  two_members m{w};
  CHECK(committed(w, 0) == -1);
  CHECK(w.ask<p::offsets_committed>(commit(m.generation, m.first, 0, 42)).offsets == all(group_error::none));
  auto read = w.ask<p::offsets_fetched>(fetch(0)).offsets.at(0);
  CHECK(read == p::fetched_offset{at(0), offset{42}, leader_epoch{3}, "note"});
  CHECK(w.ask<p::offsets_fetched>(p::fetch_offsets{"g", std::nullopt}).offsets == std::vector{read});
  CHECK(w.ask<p::offsets_fetched>(p::fetch_offsets{"other", std::nullopt}).offsets.empty());
  // A consumer may seek back.
  CHECK(w.ask<p::offsets_committed>(commit(m.generation, m.first, 0, 7)).offsets == all(group_error::none));
  CHECK(committed(w, 0) == 7);
}

TEST_CASE("group: a commit from outside keeps a worker's mark, and notes the move", "[group]") {
  group_world w;
  const auto store = [&](int64_t next, const std::string& metadata) {
    auto asked = commit(-1, "", 0, next);
    asked.offsets[0].metadata = metadata;
    CHECK(w.ask<p::offsets_committed>(asked).offsets == all(group_error::none));
    return w.ask<p::offsets_fetched>(fetch(0)).offsets.at(0).metadata;
  };
  CHECK(store(9, "note") == "note");
  CHECK(store(8, "").empty());
  CHECK(store(7, "pessoa began=2 inherited=5 backlog=4") == "pessoa began=2 inherited=5 backlog=4");
  CHECK(store(7, "pessoa") == "pessoa began=2 inherited=5");
  CHECK(store(0, "") == "pessoa began=2 inherited=5 moved=7 to=0");
  CHECK(store(30, "pessoa") == "pessoa began=2 inherited=5 moved=7 to=30");
  CHECK(store(12, "pessoa began=2 moved=7 to=0 backlog=4") == "pessoa began=2 moved=7 to=0 backlog=4");
  CHECK(store(1, "pessoa") == "pessoa began=2 moved=12 to=1");
}

TEST_CASE("group: nothing is told before the log has it", "[group]") { // failures G7
  group_world w;
  two_members m{w};
  w.hold = true;
  auto first = w.send(commit(m.generation, m.first, 0, 10));
  auto second = w.send(commit(m.generation, m.second, 1, 20));
  auto beat = w.send(heartbeat(m.generation, m.first));
  CHECK(w.answers.empty());
  w.commit();
  CHECK(w.answered(first));
  CHECK_FALSE(w.answered(second));
  CHECK_FALSE(w.answered(beat)); // judged when the second commit was on its way
  w.commit();
  CHECK(w.answered(second));
  CHECK(w.answered(beat));
}

TEST_CASE("group: offsets are read only from a coordinator that proves its epoch afterwards",
          "[group]") { // failures G13
  group_world w;
  two_members m{w};
  w.ask<p::offsets_committed>(commit(m.generation, m.first, 0, 10));
  w.hold = true;
  auto one = w.send(fetch(0)), two = w.send(fetch(1)), three = w.send(fetch(0));
  CHECK(w.answers.empty());
  w.commit(); // began after the first request, and before the others
  CHECK(w.answered(one));
  CHECK_FALSE(w.answered(two));
  auto before = w.log.size();
  w.commit();
  CHECK(w.answered(two));
  CHECK(w.answered(three));
  CHECK(w.log.size() == before + 1); // one proof for all that waited
  auto stranger = w.send(heartbeat(m.generation, "nobody"));
  CHECK_FALSE(w.answered(stranger));
  w.commit();
  CHECK(w.take<p::group_acknowledged>(stranger).error == group_error::unknown_member_id);
}

TEST_CASE("group: a partition's owner alone says how far it came", "[group]") { // failures G10
  group_world w;
  two_members m{w};
  CHECK(w.ask<p::offsets_committed>(commit(m.generation, m.second, 0, 5)).offsets
        == all(group_error::partition_moved));
  auto old = m.generation;
  m.join_again(w);
  CHECK(w.ask<p::offsets_committed>(commit(old, m.first, 0, 5)).offsets
        == all(group_error::illegal_generation));
  CHECK(w.ask<p::offsets_committed>(commit(m.generation, m.first, 0, 5)).offsets
        == all(group_error::rebalance_in_progress));
  m.share(w, {}, {1}); // cooperative: the first gives up 0, which nobody has yet
  CHECK(w.ask<p::offsets_committed>(commit(m.generation, m.first, 0, 6)).offsets == all(group_error::none));
  m.join_again(w);
  m.share(w, {}, {0, 1});
  CHECK(w.ask<p::offsets_committed>(commit(m.generation, m.first, 0, 3)).offsets
        == all(group_error::partition_moved));
  CHECK(committed(w, 0) == 6);
}

TEST_CASE("group: while members join again they may still commit", "[group]") {
  group_world w;
  two_members m{w};
  w.send(join());
  CHECK(w.ask<p::offsets_committed>(commit(m.generation, m.first, 0, 5)).offsets == all(group_error::none));
}

TEST_CASE("group: a commit of an earlier connection does not undo a newer one", "[group]") {
  group_world w;
  two_members m{w};
  CHECK(w.ask<p::offsets_committed>(commit(m.generation, m.first, 0, 9), 8).offsets
        == all(group_error::none));
  CHECK(w.ask<p::offsets_committed>(commit(m.generation, m.first, 0, 5), 7).offsets
        == all(group_error::rebalance_in_progress));
  CHECK(committed(w, 0) == 9);
}

TEST_CASE("group: without members anybody may commit, and with members nobody else", "[group]") {
  group_world w;
  CHECK(w.ask<p::offsets_committed>(commit(-1, "", 0, 5)).offsets == all(group_error::none));
  CHECK(w.ask<p::offsets_committed>(commit(3, "who", 0, 6)).offsets == all(group_error::unknown_member_id));
  two_members m{w};
  CHECK(committed(w, 0) == 5);
  CHECK(w.ask<p::offsets_committed>(commit(-1, "", 0, 7)).offsets == all(group_error::unknown_member_id));
  auto other = commit(3, "who", 0, 6);
  other.group = "other";
  CHECK(w.ask<p::offsets_committed>(other).offsets == all(group_error::illegal_generation));
}

TEST_CASE("group: what a client writes beside an offset is bounded, and costs only its own partition",
          "[group]") {
  group_world w;
  auto asked = commit(-1, "", 0, 5);
  asked.offsets.push_back(asked.offsets[0]);
  asked.offsets[1].partition = at(1);
  asked.offsets[0].metadata.assign(5000, 'x');
  CHECK(w.ask<p::offsets_committed>(asked).offsets
        == std::vector{group_error::offset_metadata_too_large, group_error::none});
  CHECK(committed(w, 0) == -1);
  CHECK(committed(w, 1) == 5);
}

TEST_CASE("group: a new coordinator goes on where the log is", "[group]") {
  group_world w;
  two_members m{w};
  w.ask<p::offsets_committed>(commit(m.generation, m.first, 0, 10));
  w.hold = true;
  w.send(commit(m.generation, m.first, 0, 11));
  bool kept = GENERATE(false, true);
  w.fail_over(kept);
  w.hold = false;
  // Members notice nothing: the same ids, generation and assignments, and a whole session.
  w.pass(9s);
  CHECK(w.ask<p::group_acknowledged>(heartbeat(m.generation, m.first)).error == group_error::none);
  CHECK(w.ask<p::group_synced>(sync(m.generation, m.second)).assignment == assignment_of({1}));
  CHECK(committed(w, 0) == (kept ? 11 : 10));
  CHECK(w.ask<p::offsets_committed>(commit(m.generation, m.second, 0, 1)).offsets
        == all(group_error::partition_moved));
  // The members have to send their fields again.
  m.join_again(w);
  m.share(w, {0}, {1});
}

TEST_CASE("group: a coordinator that begins between join and assignment goes on there", "[group]") {
  group_world w;
  two_members m{w};
  m.join_again(w);
  w.fail_over();
  m.share(w, {1}, {0});
}

TEST_CASE("group: offsets expire only while the group is empty, counted from when it became so",
          "[group]") { // failures G5
  group_world w;
  w.settings.offsets_retention = 7 * 24h;
  two_members m{w};
  auto clean = [&] { w.clean_up(); };
  w.ask<p::offsets_committed>(commit(m.generation, m.first, 0, 10));
  w.wall = w.wall + 30ll * 24 * 3600 * 1000;
  clean();
  CHECK(committed(w, 0) == 10);
  w.ask<p::group_left>(leave(m.first));
  w.ask<p::group_left>(leave(m.second));
  w.wall = w.wall + 6ll * 24 * 3600 * 1000;
  clean();
  CHECK(committed(w, 0) == 10);
  w.wall = w.wall + 2ll * 24 * 3600 * 1000;
  clean();
  CHECK(committed(w, 0) == -1);
  clean();
  CHECK(w.ask<p::groups_listed>(p::list_groups{}).groups.empty());
  w.fail_over();
  CHECK(w.ask<p::groups_listed>(p::list_groups{}).groups.empty());
}

TEST_CASE("group: one that was forgotten and comes again begins above its earlier life", "[group]") {
  group_world w;
  two_members m{w};
  m.join_again(w);
  auto reached = m.generation;
  w.ask<p::group_left>(leave(m.first));
  w.ask<p::group_left>(leave(m.second));
  CHECK(w.ask<p::group_acknowledged>(p::delete_group{"g"}).error == group_error::none);
  CHECK(w.ask<p::group_description>(p::describe_group{"g"}).state == "Dead");
  if (GENERATE(false, true)) w.fail_over();
  two_members again{w};
  CHECK(again.generation > reached);
  CHECK(again.first != m.first);
  CHECK(again.first != m.second);
}

TEST_CASE("group: no offset is deleted while the subscription of a member cannot be read", "[group]") {
  group_world w;
  two_members m{w};
  w.ask<p::offsets_committed>(commit(m.generation, m.first, 0, 10));
  p::delete_offsets asked{"g", {{"t", at(0)}, {"u", at(9)}}};
  CHECK(w.ask<p::offsets_deleted>(asked).partitions
        == std::vector(2, group_error::group_subscribed_to_topic));
  w.ask<p::group_left>(leave(m.first));
  w.ask<p::group_left>(leave(m.second));
  CHECK(w.ask<p::offsets_deleted>(asked).partitions == std::vector{group_error::none, group_error::none});
  CHECK(committed(w, 0) == -1);
  asked.group = "other";
  CHECK(w.ask<p::offsets_deleted>(asked).error == group_error::group_id_not_found);
}

// Members that do as Kafka's clients do, coordinators that fail, connections that lose answers: whatever happens, no partition
// has two owners in one generation, no committed offset goes back, and the group settles when the trouble ends.
TEST_CASE("group: members, failovers and lost answers in any order", "[group][model]") {
  struct client {
    std::string id;
    int32_t generation = -1;
    bool joined = false, has_part = false;
    std::set<int32_t> owns;
    p::request_id waits = 0;
    std::map<std::string, std::string> to_assign; // as the leader
    std::vector<std::string> others;
    std::map<int32_t, int64_t> position;
  };
  constexpr int partitions = 6;
  auto seed = GENERATE(range(1, 61));
  CAPTURE(seed);
  seeded_random random{static_cast<uint64_t>(seed)};
  group_world w;
  std::vector<client> clients(3);
  std::map<int32_t, int64_t> acknowledged;

  auto part_of = [](const std::string& assignment) {
    std::set<int32_t> out;
    for (size_t i = 16; i + 4 < assignment.size(); i += 4) // as assignment_of() writes it
      out.insert(assignment[i]);
    return out;
  };
  auto forget = [](client& c) { c = client{}; };
  auto hear = [&](client& c) {
    if (c.waits == 0 || !w.answered(c.waits)) return;
    auto answer = std::move(w.answers.extract(c.waits).mapped());
    c.waits = 0;
    if (auto* joined = std::get_if<p::group_joined>(&answer)) {
      if (joined->error == group_error::unknown_member_id) return forget(c);
      if (joined->error != group_error::none) return;
      c.id = joined->member;
      c.generation = joined->generation;
      c.joined = true;
      c.others.clear();
      for (auto& member : joined->members)
        c.others.push_back(member.member);
    } else if (auto* synced = std::get_if<p::group_synced>(&answer)) {
      if (synced->error == group_error::unknown_member_id) return forget(c);
      c.joined = false;
      if (synced->error != group_error::none) return;
      c.has_part = true;
      c.owns = part_of(synced->assignment);
      for (auto partition : c.owns)
        c.position[partition] = -1; // to be asked for
    }
  };
  auto act = [&](client& c) {
    hear(c);
    if (c.waits != 0) return;
    if (c.joined) {
      p::sync_group asked = sync(c.generation, c.id);
      std::vector<std::vector<int32_t>> parts(std::max<size_t>(c.others.size(), 1));
      for (int32_t i = 0; i < partitions; ++i)
        parts[static_cast<size_t>(i) % parts.size()].push_back(i);
      for (size_t i = 0; i < c.others.size(); ++i)
        asked.assignments.emplace_back(c.others[i], assignment_of(parts[i]));
      c.waits = w.send(asked);
    } else if (!c.has_part) {
      c.waits = w.send(join(c.id, std::string{"m"} + std::to_string(random.below(100))));
    } else {
      auto beat = w.send(heartbeat(c.generation, c.id));
      if (w.answered(beat)) {
        auto told = w.take<p::group_acknowledged>(beat).error;
        if (told == group_error::unknown_member_id) return forget(c);
        if (told != group_error::none) {
          c.has_part = false; // lets go of everything, and joins again
          c.owns.clear();
          return;
        }
      }
      for (auto partition : c.owns) {
        if (c.position[partition] < 0) {
          auto read = w.send(fetch(partition));
          if (!w.answered(read)) continue;
          c.position[partition] =
              std::max<int64_t>(0, w.take<p::offsets_fetched>(read).offsets.at(0).next.value());
          REQUIRE(c.position[partition] >= acknowledged[partition]);
        }
        auto next = c.position[partition] + 1;
        auto sent = w.send(commit(c.generation, c.id, partition, next));
        if (!w.answered(sent)) continue;
        if (w.take<p::offsets_committed>(sent).offsets.at(0) != group_error::none) continue;
        REQUIRE(next > acknowledged[partition]);
        acknowledged[partition] = next;
        c.position[partition] = next;
      }
    }
  };
  auto check_owners = [&] {
    std::map<std::pair<int32_t, int32_t>, int> owners;
    for (auto& c : clients)
      for (auto partition : c.owns)
        REQUIRE(++owners[{c.generation, partition}] == 1);
  };

  for (int step = 0; step < 400; ++step) {
    switch (random.below(20)) {
    case 0:
      w.fail_over(random.below(2) == 0);
      for (auto& c : clients)
        c.waits = 0; // each asks again
      break;
    case 1:
      forget(clients[random.below(clients.size())]); // the process died
      break;
    case 2:
      w.pass(std::chrono::seconds{random.below(12)});
      break;
    case 3:
      w.hold = !w.hold;
      break;
    default:
      act(clients[random.below(clients.size())]);
      w.pass(100ms);
    }
    if (w.busy() && random.below(3) == 0) w.commit();
    check_owners();
  }
  w.hold = false;
  if (w.busy()) w.commit();
  for (int round = 0; round < 400; ++round) {
    for (auto& c : clients)
      act(c);
    w.pass(500ms);
  }
  std::set<int32_t> served;
  for (auto& c : clients) {
    CHECK(c.has_part);
    CHECK(c.generation == clients[0].generation);
    served.insert(c.owns.begin(), c.owns.end());
  }
  CHECK(served.size() == partitions);

  // The log says what memory does.
  auto state = [&] {
    auto& group = w.groups->groups().at("g");
    return std::tuple{group.generation(), group.now_in(), group.member_records(),
                      group.offsets().find(std::nullopt)};
  };
  auto known = state();
  w.fail_over();
  CHECK(state() == known);
}

TEST_CASE("group: all that counts can be written again, and what lay before it removed", "[group]") {
  group_world w;
  two_members m{w};
  for (int i = 0; i < 50; ++i)
    w.ask<p::offsets_committed>(commit(m.generation, m.first, 0, i));
  for (int i = 0; i < 20; ++i) {
    auto other = commit(-1, "", 1, i);
    other.group = "g" + std::to_string(i);
    w.ask<p::offsets_committed>(other);
  }
  w.ask<p::group_acknowledged>(p::delete_group{"g3"});
  p::log_shortening shortening{offset{static_cast<int64_t>(w.log.size())}};
  for (int64_t next = 100; !shortening.is_complete(); ++next) {
    auto page = p::read_page(w.table, shortening.request_page().value(), 5).value();
    // Work goes on beside it, and must not be undone.
    w.ask<p::offsets_committed>(commit(m.generation, m.first, 0, next));
    shortening.on_append({w.log.back()});
    shortening.on_page(std::move(page));
    auto before = w.table.values;
    w.append(shortening.take_records());
    CHECK(w.table.values == before);
  }
  w.log.erase(w.log.begin(), w.log.begin() + shortening.begin().value());
  CHECK(w.log.size() < 50);
  memory_table rebuilt;
  rebuilt.apply(w.log);
  CHECK(rebuilt.values == w.table.values);
}

TEST_CASE("group: a static member's new process commits on a connection older than its predecessor's",
          "[group]") {
  group_world w;
  auto asked = join();
  asked.who.instance = "i";
  auto first = w.send(asked, 9);
  w.pass(1s);
  auto before = w.take<p::group_joined>(first);
  w.ask<p::group_synced>(sync(before.generation, before.member), 9);
  const std::vector stored{group_error::none};
  REQUIRE(w.ask<p::offsets_committed>(commit(before.generation, before.member, 0, 7), 9).offsets == stored);
  auto after = w.ask<p::group_joined>(asked, 8);
  CHECK(w.ask<p::offsets_committed>(commit(after.generation, after.member, 0, 8), 8).offsets == stored);
}

TEST_CASE("group: the partition of a member that has left takes no commit before it is assigned again",
          "[group]") {
  group_world w;
  two_members two{w};
  w.ask<p::offsets_committed>(commit(two.generation, two.second, 1, 408));
  w.ask<p::group_left>(leave(two.second));
  CHECK(w.ask<p::offsets_committed>(commit(two.generation, two.first, 1, 403)).offsets
        == std::vector{group_error::partition_moved});
  CHECK(w.ask<p::offsets_fetched>(fetch(1)).offsets.at(0).next == offset{408});
}

TEST_CASE("group: a new coordinator knows the owners of partitions during a rebalance", "[group]") {
  group_world w;
  two_members m{w};
  w.send(join());
  m.join_again(w);
  auto third = std::get<p::group_joined>(w.answers.begin()->second).member;
  m.share(w, {0}, {1});
  w.ask<p::group_left>(leave(third));
  w.fail_over();
  CHECK(w.ask<p::offsets_committed>(commit(m.generation, m.first, 1, 3)).offsets
        == all(group_error::partition_moved));
  CHECK(w.ask<p::offsets_committed>(commit(m.generation, m.second, 1, 4)).offsets == all(group_error::none));
}

TEST_CASE("group: a commit without a generation is stored while there are no members, whatever ids it has",
          "[group]") {
  group_world w;
  auto asked = commit(-1, GENERATE("", "own id"), 0, 5);
  if (GENERATE(false, true)) asked.who.instance = "i";
  for (int64_t next : {5, 6}) { // the first one creates the group
    asked.offsets[0].next = offset{next};
    CHECK(w.ask<p::offsets_committed>(asked).offsets == all(group_error::none));
    CHECK(committed(w, 0) == next);
  }
  two_members m{w};
  CHECK(w.ask<p::offsets_committed>(asked).offsets == all(group_error::unknown_member_id));
  w.ask<p::group_left>(leave(m.first));
  w.ask<p::group_left>(leave(m.second));
  CHECK(w.ask<p::offsets_committed>(commit(m.generation, m.first, 0, 1)).offsets
        == all(group_error::unknown_member_id));
  CHECK(w.ask<p::offsets_committed>(asked).offsets == all(group_error::none));
}

TEST_CASE("group: the empty group id has offsets, and no members", "[group]") {
  group_world w;
  auto asked = commit(-1, "", 0, 5);
  asked.group.clear();
  CHECK(w.ask<p::offsets_committed>(asked).offsets == all(group_error::none));
  w.fail_over();
  CHECK(w.ask<p::offsets_fetched>(p::fetch_offsets{"", std::vector{at(0)}}).offsets.at(0).next == offset{5});
  CHECK(w.ask<p::groups_listed>(p::list_groups{}).groups.size() == 1);
  CHECK(w.ask<p::group_joined>(join({}, "m", "")).error == group_error::invalid_group_id);
  CHECK(w.ask<p::group_acknowledged>(p::delete_group{""}).error == group_error::none);
  asked.group.assign(5000, 'x');
  CHECK(w.ask<p::offsets_committed>(asked).offsets == all(group_error::invalid_group_id));
}
