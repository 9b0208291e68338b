// Consumers that read from a follower: the leader's redirect, and the follower's limits.
#include "protocol/partition/follower_reads.hpp"
#include "tests/protocol/partition_follower_fixture.hpp"
#include "tests/protocol/replicated_fixture.hpp"

using namespace pessoa;
using namespace pessoa::protocol;
using namespace std::chrono_literals;

namespace {

// Offsets 0 and 1 are committed.
struct redirecting_leader : replicated_fixture {
  redirecting_leader() {
    join_all();
    produce(plain_batch(2));
    commit_all();
    report(2, 2);
    report(3, 2);
  }
  // The node that the leader names at once; -1: none.
  int redirect(int64_t from, std::vector<node_id> nearby) {
    note(leader->fetch({.id = ++last_fetch,
                        .from = offset{from},
                        .deadline = now + 1s,
                        .known_epoch = {},
                        .nearby = std::move(nearby)},
                       now));
    const auto found = fetch_answers.find(last_fetch);
    return found != fetch_answers.end() && found->second ? found->second->read_replica.value() : -1;
  }

  request_id last_fetch = 1000;
};

// It is in sync, and offsets 0 and 1 are committed.
struct serving_follower : partition_follower_fixture {
  serving_follower() {
    in_sync = true;
    begin(2, {{leader_epoch{5}, offset{0}}});
    learn_offsets(2, 2);
  }
  [[nodiscard]] follower_view view() const { return {*follower, oldest_open, linked, now}; }
  void update() {
    reads.note_lag(*follower, now);
    collect(reads.update(view()));
  }
  void collect(const read_effects& effects) { answers.insert(answers.end(), effects.begin(), effects.end()); }
  void learn_offsets(int64_t high_watermark, int64_t stable, int64_t log_start = 0) {
    peer::replica_data news{{}, leader_epoch{5},        incarnation{20},  follower->log_end(), {},
                            {}, offset{high_watermark}, offset{log_start}};
    news.consumer_stable = offset{stable};
    note(follower->hear(news, now));
    update();
  }
  void store() {
    const auto next = batch(follower->log_end().value(), 5);
    data(follower->log_end().value(), next);
    reads.appended(next, follower->high_watermark());
    note(follower->synced(follower->log_end(), now));
    update();
  }
  [[nodiscard]] fetch_input at(int64_t from, bool committed = false) const {
    return {.id = 1, .from = offset{from}, .deadline = now + 5s, .known_epoch = {}, .committed = committed};
  }
  void fetch(const fetch_input& input) {
    answers.clear();
    collect(reads.fetch(input, view()));
  }
  [[nodiscard]] int64_t limit() const {
    REQUIRE(answers.size() == 1);
    return std::get<read_log>(answers[0]).limit.value();
  }
  [[nodiscard]] ec refusal() const {
    REQUIRE(answers.size() == 1);
    const auto& outcome = std::get<answer_fetch>(answers[0]).outcome;
    return outcome ? ec::none : outcome.error().code;
  }

  follower_reads reads{{}, 10};
  read_effects answers;
  std::optional<offset> oldest_open;
  bool linked = true;
};

} // namespace

TEST_CASE_METHOD(redirecting_leader,
                 "follower reads: the leader names the first nearby replica that can serve, at once",
                 "[protocol][replication]") {
  CHECK(redirect(0, {node_id{3}, node_id{2}}) == 3);
  CHECK(redirect(2, {node_id{2}}) == 2);
  CHECK(redirect(0, {node_id{9}}) == -1);
  report(2, 2, 0, 1);
  CHECK(redirect(0, {node_id{2}}) == -1); // it has removed that offset
  set_in_sync({node_id{1}, node_id{2}});
  CHECK(redirect(1, {node_id{3}, node_id{2}}) == 2);
  ask(2, 2, 3, -1, 99);
  CHECK(redirect(1, {node_id{2}}) == -1); // its new process has not reported
}

TEST_CASE_METHOD(redirecting_leader, "follower reads: the leader checks the range before it redirects",
                 "[protocol][replication]") {
  CHECK(redirect(3, {node_id{2}}) == -1);
  CHECK(fetch_error_of(last_fetch) == ec::offset_out_of_range);
}

TEST_CASE_METHOD(serving_follower, "follower reads: only below the follower's own high watermark",
                 "[protocol][replication]") {
  store();
  fetch(at(0));
  CHECK(limit() == 2);
  fetch(at(2));
  CHECK(answers.empty());
  learn_offsets(9, 9);
  CHECK(limit() == 3);
}

TEST_CASE_METHOD(serving_follower,
                 "follower reads: an empty answer does not hide records that may be acknowledged",
                 "[protocol][replication]") {
  const auto end_told = [this](bool committed) {
    auto input = at(2, committed);
    input.deadline = now;
    fetch(input);
    return std::get<answer_fetch>(answers.at(0)).outcome.value().end_max.value();
  };
  CHECK(end_told(false) == 2);
  store();
  CHECK(end_told(false) == 3);
  CHECK(end_told(true) == 3);
  oldest_open = offset{2};
  CHECK(end_told(true) == 2);
}

TEST_CASE_METHOD(serving_follower,
                 "follower reads: read_committed stops at a transaction that is open on either side",
                 "[protocol][replication]") {
  store();
  SECTION("its marker is not committed") { learn_offsets(3, 2); }
  SECTION("this log lacks its marker") {
    oldest_open = offset{2};
    learn_offsets(4, 4);
  }
  fetch(at(0, true));
  CHECK(limit() == 2);
  fetch(at(2, true));
  CHECK(answers.empty());
  oldest_open.reset();
  store();
  learn_offsets(4, 4);
  CHECK(limit() == 4);
}

TEST_CASE_METHOD(serving_follower,
                 "follower reads: a fetch ahead of the follower waits, and is never out of range",
                 "[protocol][replication]") {
  fetch(at(4));
  store();
  learn_offsets(3, 3);
  CHECK(answers.empty());
  SECTION("the follower catches up") {
    store();
    store();
    learn_offsets(5, 5);
    CHECK(limit() == 5);
  }
  SECTION("it does not") {
    now = *reads.next_deadline();
    update();
    CHECK(refusal() == ec::not_leader);
  }
}

TEST_CASE_METHOD(serving_follower,
                 "follower reads: a fetch waits for its bytes, and is empty at its deadline",
                 "[protocol][replication]") {
  auto wanted = at(2);
  wanted.bytes_min = batch(0, 5).size() + 1;
  fetch(wanted);
  store();
  store();
  learn_offsets(3, 3);
  CHECK(answers.empty());
  learn_offsets(4, 4);
  CHECK(limit() == 4);
  fetch(at(4));
  now = *reads.next_deadline();
  update();
  CHECK(refusal() == ec::none);
}

TEST_CASE_METHOD(serving_follower, "follower reads: parked and new fetches go back to the leader",
                 "[protocol][replication]") {
  fetch(at(2));
  SECTION("out of sync") { note(follower->learn(false, now)); }
  SECTION("cut off") { linked = false; }
  SECTION("a second behind") {
    learn_offsets(3, 3);
    CHECK(answers.empty());
    CHECK(reads.next_deadline() == now + 1s);
    now += 1s;
  }
  SECTION("below the start") {
    store();
    learn_offsets(3, 3, 3);
  }
  update();
  CHECK(refusal() == ec::not_leader);
  fetch(at(0));
  CHECK(refusal() == ec::not_leader);
}

TEST_CASE_METHOD(serving_follower, "follower reads: another epoch goes back to the leader",
                 "[protocol][replication]") {
  auto wanted = at(0);
  SECTION("older") { wanted.known_epoch = leader_epoch{4}; }
  SECTION("newer") { wanted.known_epoch = leader_epoch{6}; }
  SECTION("of the record before") { wanted.epoch_before = leader_epoch{6}; }
  SECTION("not matched yet") { begin(2, {{leader_epoch{5}, offset{0}}}, 2); }
  fetch(wanted);
  CHECK(refusal() == ec::not_leader);
}

TEST_CASE_METHOD(serving_follower,
                 "follower reads: the leader hears of the first consumer, who counts for a minute",
                 "[protocol][replication]") {
  CHECK_FALSE(reads.has_consumers(now));
  fetch(at(0));
  CHECK(reads.has_consumers(now + 59s));
  CHECK_FALSE(reads.has_consumers(now + 60s));
  note(follower->note_consumers(true));
  CHECK(said<peer::replica_progress>().has_consumers);
  note(follower->note_consumers(true));
  CHECK(last.empty());
}

TEST_CASE_METHOD(serving_follower,
                 "follower reads: a follower that is about to stop asks for news as for consumers",
                 "[protocol][replication]") {
  note(follower->prepare_stop());
  CHECK(said<peer::replica_progress>().has_consumers);
}
