// Reactions of one Raft node to unexpected messages. How several work together: raft_scenario_test.cpp and
// the scripts beside it, and raft_random_test.cpp.
#include "tests/protocol/raft_cluster.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::test;

namespace {

struct follower_fixture {
  instant now{std::chrono::hours{1}};
  protocol::raft subject{start_of(), now};

  static raft_start start_of() {
    raft_start start;
    start.self = voter_of(1);
    start.first_voters = {voters_of({1, 2, 3}), {}};
    start.voters_in = voters_in;
    start.read_snapshot = [](bytes data) -> result<raft_snapshot> {
      if (as_text(data).back() != '\n') return error{ec::corrupt_data, "a line is cut short"};
      return snapshot_of(lines_of(data), {voters_of({1, 2, 3}), {}});
    };
    return start;
  }
  follower_fixture() { begin(); }
  void begin() {
    subject.begin(now);
    for (int other : {2, 3})
      subject.peer_changed(node_id{other}, disk_of(other), true, now);
  }
  static peer::append_request entry(const std::string& text, int64_t at, int term, int before) {
    return {leader_epoch{term},   offset{at},
            leader_epoch{before}, batch_of(text, offset{at}, leader_epoch{term}),
            offset{at + 1},       1};
  }
  // With every write done.
  std::vector<raft_effects> step(int from, const peer::raft_message& what) {
    std::vector<raft_effects> all{subject.step(node_id{from}, what, now)};
    while (all.back().write)
      all.push_back(subject.persisted(now));
    return all;
  }
};

} // namespace

#define RAFT_TEST(name) TEST_CASE_METHOD(follower_fixture, "raft: " name, "[protocol][raft]")

// failures C4, C5
RAFT_TEST("a node that would have to cut committed entries ends") {
  step(2, entry("a", 0, 1, -1));
  REQUIRE(subject.committed_end() == offset{1});
  auto did = step(3, entry("b", 0, 2, -1));
  REQUIRE(did.front().fatal.has_value());
  CHECK(did.front().fatal->find("node 3 leads term 2") != std::string::npos);
  CHECK(subject.log_end() == offset{1});
}

RAFT_TEST("an observer forgets a leader that is silent although its link is up") {
  auto start = start_of();
  start.self = voter_of(4);
  protocol::raft observer{std::move(start), now};
  observer.begin(now);
  observer.peer_changed(node_id{2}, disk_of(2), true, now);
  for (auto did = observer.step(node_id{2}, entry("a", 0, 1, -1), now); did.write;)
    did = observer.persisted(now);
  REQUIRE(observer.leader() == node_id{2});
  now += raft_settings{}.election_max;
  REQUIRE(observer.next_deadline() == now);
  observer.tick(now);
  CHECK_FALSE(observer.leader());
  CHECK_FALSE(observer.next_deadline());
}

RAFT_TEST("a damaged batch does not enter the log") {
  auto whole = entry("a", 0, 1, -1);
  SECTION("its bytes") {
    std::vector<uint8_t> copy{whole.batches.view().begin(), whole.batches.view().end()};
    copy.back() ^= 1;
    whole.batches = bytes::take(std::move(copy));
  }
  SECTION("its length") { whole.batches = whole.batches.slice(0, whole.batches.size() - 1); }
  SECTION("its place") { whole.batches = batch_of("a", offset{7}, leader_epoch{1}); }
  SECTION("its term") { whole.batches = batch_of("a", offset{0}, leader_epoch{2}); }
  auto did = step(2, whole);
  CHECK(subject.log_end() == offset{0});
  REQUIRE(did.front().story.size() == 2);
  CHECK(did.front().story.back().find("was refused") != std::string::npos);
  for (auto& effects : did)
    CHECK(effects.send.empty());
}

RAFT_TEST("two leaders of one term are not survived") {
  subject.tick(now += std::chrono::seconds{6});
  step(2, peer::vote_answer{.term = leader_epoch{0}, .pre = true, .granted = true});
  step(2, peer::vote_answer{.term = leader_epoch{0}, .granted = true});
  REQUIRE(subject.leads());
  CHECK(step(3, entry("a", 0, 0, -1)).front().fatal.has_value());
}

// failures C22: the node's disk was replaced, and the new one knows nothing of the old one's vote.
RAFT_TEST("the vote of a node with another disk does not count") {
  subject.peer_changed(node_id{2}, disk_of(77), true, now);
  subject.tick(now += std::chrono::seconds{6});
  step(2, peer::vote_answer{.term = leader_epoch{0}, .pre = true, .granted = true});
  CHECK(subject.now_is() == protocol::raft::role::asking);
  step(3, peer::vote_answer{.term = leader_epoch{0}, .pre = true, .granted = true});
  CHECK(subject.now_is() == protocol::raft::role::candidate);
}

RAFT_TEST("the first election needs every voter for five seconds, later ones a majority") {
  using role = protocol::raft::role;
  auto agree = [&](int node) {
    step(node, peer::vote_answer{.term = subject.term() + 1, .pre = true, .granted = true});
  };
  SECTION("all agree") {
    subject.tick(now += std::chrono::seconds{1});
    agree(2);
    CHECK(subject.now_is() == role::asking);
    agree(3);
  }
  SECTION("one stays away") {
    subject.tick(now += std::chrono::milliseconds{4900});
    agree(2);
    CHECK(subject.now_is() == role::asking);
    subject.tick(now += std::chrono::milliseconds{100});
  }
  SECTION("a leader was known") {
    step(3, entry("a", 0, 1, -1));
    subject.peer_changed(node_id{3}, disk_of(3), false, now);
    agree(2);
  }
  CHECK(subject.now_is() == role::candidate);
}

RAFT_TEST("a node that has lost its log neither votes nor stands until it has recovered") {
  auto start = start_of();
  start.recovering = true;
  start.first_voters = {voters_of({1}), {}}; // what an empty log says
  subject = protocol::raft{std::move(start), now};
  begin();
  subject.tick(now += std::chrono::minutes{1});
  CHECK(subject.now_is() == protocol::raft::role::follower);
  auto last_answer = [&](const peer::raft_message& what) { return step(2, what).back().send.at(0).what; };
  peer::vote_request request{
      .term = leader_epoch{5}, .last_term = leader_epoch{4}, .log_end = offset{9}, .transfer = true};
  CHECK_FALSE(std::get<peer::vote_answer>(last_answer(request)).granted);
  CHECK(std::get<peer::append_answer>(last_answer(entry("a", 0, 1, -1))).recovering);
  subject.recovered(now);
  CHECK(std::get<peer::vote_answer>(last_answer(request)).granted);
}

RAFT_TEST("a leader counts neither a recovering node nor an end that no entry has") {
  subject.tick(now += std::chrono::seconds{6});
  step(2, peer::vote_answer{.term = leader_epoch{0}, .pre = true, .granted = true});
  step(2, peer::vote_answer{.term = leader_epoch{0}, .granted = true});
  subject.propose(batch_of("a", offset{0}, leader_epoch{0}), now);
  subject.persisted(now);
  step(2, peer::append_answer{leader_epoch{0}, 1, true, offset{1}, leader_epoch{0}, true});
  step(3, peer::append_answer{leader_epoch{0}, 1, true, offset{7}, leader_epoch{0}});
  CHECK(subject.committed_end() == offset{0});
  step(2, peer::append_answer{leader_epoch{0}, 1, true, offset{1}, leader_epoch{0}});
  CHECK(subject.committed_end() == offset{1});
}

RAFT_TEST("entries of one term with other boundaries are a contradiction, and no assertion") {
  batch_builder builder;
  builder.add({});
  builder.add({});
  auto two = builder.finish();
  stamp_batch(two.data(), offset{0}, leader_epoch{1});
  step(2,
       peer::append_request{leader_epoch{1}, offset{0}, no_epoch, bytes::take(std::move(two)), offset{1}, 1});
  CHECK(subject.committed_end() == offset{0});
  CHECK(step(3, entry("a", 0, 1, -1)).front().fatal.has_value());
  CHECK(subject.log_end() == offset{2});
}

RAFT_TEST("a message with an impossible term is refused") {
  auto did = step(2, peer::vote_answer{.term = leader_epoch{INT32_MAX}});
  CHECK_THAT(did.front().story.at(0), Catch::Contains("was refused"));
  CHECK(subject.term() == no_epoch);
}

RAFT_TEST("one vote is given per term, also across a restart") {
  peer::vote_request second{.term = leader_epoch{5}, .last_term = no_epoch, .log_end = offset{0}};
  auto given = step(2, second);
  REQUIRE(given.front().write.has_value());
  CHECK(given.front().send.empty());
  CHECK(std::get<peer::vote_answer>(given.back().send.at(0).what).granted);
  auto start = start_of();
  start.vote = *given.front().write->vote;
  subject = protocol::raft{std::move(start), now};
  begin();
  CHECK_FALSE(std::get<peer::vote_answer>(step(3, second).back().send.at(0).what).granted);
  CHECK(std::get<peer::vote_answer>(step(2, second).back().send.at(0).what).granted);
}

// failures C13: else two nodes that ask in turn keep each other from ever standing.
RAFT_TEST("saying that one would vote does not put off the own election") {
  auto before = subject.next_deadline();
  auto would = step(
      2,
      peer::vote_request{.term = leader_epoch{5}, .last_term = no_epoch, .log_end = offset{0}, .pre = true});
  REQUIRE(std::get<peer::vote_answer>(would.back().send.at(0).what).granted);
  CHECK(subject.next_deadline() == before);
  CHECK(subject.term() == no_epoch);
  step(2, peer::vote_request{leader_epoch{5}, no_epoch, offset{0}, false, false});
  CHECK(subject.next_deadline() != before);
}

// A directory that was written before there were votes.
RAFT_TEST("a log without a vote beside it has been in its last term") {
  auto start = start_of();
  start.log = {
      {offset{0}, offset{1}, leader_epoch{4}, batch_of("a", offset{0}, leader_epoch{4}), std::nullopt}};
  start.first_voters = {voters_of({1}), {}};
  subject = protocol::raft{std::move(start), now};
  auto did = subject.begin(now);
  REQUIRE(did.write.has_value());
  CHECK(did.write->vote->term == leader_epoch{5});
  CHECK(subject.persisted(now).elected);
}

// 6.4: what a leader has read is the newest if it still led afterwards (failures C15).
RAFT_TEST("a reading is confirmed by a majority that answers later, and not by an earlier answer") {
  subject.tick(now += std::chrono::seconds{6});
  step(2, peer::vote_answer{.term = leader_epoch{0}, .pre = true, .granted = true});
  step(2, peer::vote_answer{.term = leader_epoch{0}, .granted = true});
  REQUIRE(subject.leads());
  auto first = subject.propose(batch_of("began", offset{0}, leader_epoch{0}), now);
  auto [asked, did] = subject.ask_confirmation(now);
  auto round_to = [](const raft_effects& effects, int node) {
    for (auto& m : effects.send)
      if (m.to == node_id{node}) return std::get<peer::append_request>(m.what).round;
    return uint64_t{0};
  };
  peer::append_answer answer{leader_epoch{0}, round_to(first, 3), true, offset{0}, no_epoch};
  subject.step(node_id{3}, answer, now);
  CHECK(subject.confirmed() < asked);
  answer.round = round_to(did, 3);
  subject.step(node_id{3}, answer, now);
  CHECK(subject.confirmed() >= asked);
}

// -- snapshots (chapter 5) ---

namespace {

// Of entries "1:x", all of term 1.
peer::snapshot_part whole_snapshot(int entries, int term = 1) {
  std::string text;
  for (int i = 0; i < entries; ++i)
    text += "1:x\n";
  auto data = bytes::copy(as_bytes(text));
  return {leader_epoch{term}, offset{entries}, leader_epoch{1}, data.size(), 0, data, 1};
}

} // namespace

RAFT_TEST("a snapshot replaces a log that lacks its last record") {
  step(2, entry("a", 0, 1, -1));
  auto did = step(2, whole_snapshot(5));
  REQUIRE(did.size() == 2); // written, and then
  REQUIRE(did[0].write);
  REQUIRE(did[0].write->install);
  CHECK_FALSE(did[0].installed);
  REQUIRE(did[1].installed);
  CHECK(did[1].installed->end == offset{5});
  CHECK(subject.log().begin() == offset{5});
  CHECK(subject.committed_end() == offset{5});
  // The log goes on there.
  did = step(2, entry("b", 5, 1, 1));
  REQUIRE(did.back().committed.size() == 1);
  CHECK(did.back().committed[0].base == offset{5});
}

RAFT_TEST("a log that has the last record of a snapshot is kept") {
  for (int i = 0; i < 4; ++i) {
    auto one = entry("x", i, 1, i == 0 ? -1 : 1);
    one.committed_end = offset{0};
    step(2, one);
  }
  REQUIRE(subject.committed_end() == offset{0});
  auto did = step(2, whole_snapshot(3));
  CHECK_FALSE(did.front().write);
  CHECK(subject.log_end() == offset{4});
  CHECK(subject.committed_end() == offset{3});
  CHECK(did.front().committed.size() == 3);
  REQUIRE(did.front().send.size() == 1);
  auto& answer = std::get<peer::append_answer>(did.front().send[0].what);
  CHECK(answer.matched);
  CHECK(answer.end == offset{3});
}

RAFT_TEST("a damaged snapshot is refused, and taken when it comes again") {
  auto good = whole_snapshot(5);
  auto bad = good;
  auto text = std::string{as_text(good.data)};
  text.back() = 'x';
  bad.data = bytes::copy(as_bytes(text));
  auto did = step(2, bad);
  CHECK(did.front().send.empty());
  REQUIRE_FALSE(did.front().story.empty());
  CHECK(did.front().story.back().find("was refused") != std::string::npos);
  CHECK(subject.log_end() == offset{0});
  step(2, good);
  CHECK(subject.committed_end() == offset{5});
}

RAFT_TEST("while a snapshot is written, the log stays as it is, and nobody is elected") {
  step(2, entry("a", 0, 1, -1));
  auto did = subject.step(node_id{2}, whole_snapshot(5), now);
  REQUIRE(did.write);
  auto answers = subject.step(node_id{3}, entry("b", 1, 2, 1), now);
  CHECK(subject.log_end() == offset{1});
  now += std::chrono::seconds{5};
  CHECK(subject.tick(now).send.empty());
  CHECK_FALSE(subject.leads());
  did = subject.persisted(now);
  CHECK(did.installed);
  CHECK(subject.log_end() == offset{5});
  CHECK(subject.next_deadline()); // it may stand again
}

RAFT_TEST("a full disk delays a snapshot") {
  step(2, entry("a", 0, 1, -1));
  REQUIRE(subject.step(node_id{2}, whole_snapshot(5), now).write);
  CHECK_FALSE(subject.refused(now).installed);
  CHECK(subject.log_end() == offset{1});
  now += std::chrono::seconds{1};
  REQUIRE(subject.tick(now).write);
  CHECK(subject.persisted(now).installed);
}

RAFT_TEST("the slack of a large cluster delays no repeated election at first") {
  using namespace std::chrono_literals;
  subject.set_election_timeouts(650ms, 950ms, 10s);
  step(2, entry("a", 0, 1, -1));
  CHECK(subject.next_deadline() >= now + 10s);
  const auto vote_in = [this](int term) {
    step(3, peer::vote_request{.term = leader_epoch{term},
                               .last_term = leader_epoch{1},
                               .log_end = offset{1},
                               .transfer = true});
    return subject.next_deadline().value_or(now) - now;
  };
  CHECK(vote_in(2) <= 950ms);
  CHECK(vote_in(3) >= 1300ms);
  CHECK(vote_in(100) <= 10'950ms);
}
