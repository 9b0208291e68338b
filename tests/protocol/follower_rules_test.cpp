// The rules of a follower, step by step.
#include "tests/protocol/partition_follower_fixture.hpp"

using namespace pessoa;
using namespace pessoa::protocol;
using namespace std::chrono_literals;

TEST_CASE_METHOD(partition_follower_fixture, "follower: fetches on while it syncs, and reports each sync",
                 "[protocol][replication]") {
  begin(0, {});
  CHECK(said<peer::replica_fetch>().told == no_offset);
  data(0, batch(0, 4), 0);
  CHECK(did<write_batches>().batches.size() == 1);
  auto next = said<peer::replica_fetch>();
  CHECK(next.from == offset{1});
  CHECK(next.last_epoch == leader_epoch{4});
  note(follower->synced(offset{1}, now));
  CHECK(said<peer::replica_progress>().durable_end == offset{1});
}

TEST_CASE_METHOD(partition_follower_fixture, "follower: reports nothing before its log was found to match",
                 "[protocol][replication]") {
  begin(3, {{leader_epoch{2}, offset{0}}});
  REQUIRE(last.size() == 1);
  note(follower->ask_again(now));
  REQUIRE(last.size() == 1);
  data(3, {});
  CHECK(said<peer::replica_progress>().durable_end == offset{3});
}

TEST_CASE_METHOD(partition_follower_fixture,
                 "follower: cuts its log where the histories part, and never below what is committed",
                 "[protocol][replication]") {
  std::vector<epoch_begin> lineage{{leader_epoch{1}, offset{0}}, {leader_epoch{3}, offset{6}}};
  in_sync = true;
  begin(9, lineage, 4);
  diverged(2, 8); // of epoch 3 the leader knows nothing, and what is older ends here at 6
  CHECK(did<truncate_log>().to == offset{6});
  note(follower->log_cut(offset{0}, offset{6}, {{leader_epoch{1}, offset{0}}}, now));
  CHECK(said<peer::replica_fetch>().from == offset{6});
  diverged(1, 3);
  CHECK(did<stop_following>().why.code == ec::corrupt_data);
  CHECK_FALSE(follower->next_deadline());
}

TEST_CASE_METHOD(partition_follower_fixture,
                 "follower: where records are acknowledged before they are synced, committed ones may go",
                 "[protocol][replication][flush]") {
  in_sync = true;
  begin(9, {{leader_epoch{1}, offset{0}}}, 8, true);
  diverged(1, 5); // all in-sync disks lost power, and this node was away meanwhile
  CHECK(did<truncate_log>().to == offset{5});
  CHECK(did<truncate_log>().committed_end == offset{8});
  CHECK(follower->high_watermark() == offset{5});
  note(follower->log_cut(offset{0}, offset{5}, {{leader_epoch{1}, offset{0}}}, now));
  CHECK(said<peer::replica_fetch>().from == offset{5});
}

TEST_CASE_METHOD(partition_follower_fixture,
                 "follower: a log that ends before the leader's begins is begun anew there",
                 "[protocol][replication]") {
  begin(9, {{leader_epoch{1}, offset{0}}}, 9);
  diverged(1, 40, 30);
  CHECK(did<begin_log_at>().at == offset{30});
  note(follower->log_cut(offset{30}, offset{30}, {}, now));
  CHECK(said<peer::replica_fetch>().from == offset{30});
  diverged(1, 5); // the answer to an earlier fetch: the log that it speaks of is gone
  CHECK(last.empty());
  diverged(1, 5, 30);
  CHECK(last.empty());
}

TEST_CASE_METHOD(partition_follower_fixture,
                 "follower: says where its log begins when the old records are gone",
                 "[protocol][replication]") {
  begin(3, {{leader_epoch{1}, offset{0}}}, 3);
  peer::replica_data news;
  news.epoch = leader_epoch{5};
  news.life = incarnation{20};
  news.from = news.high_watermark = offset{3};
  news.log_start = offset{2};
  note(follower->hear(news, now));
  CHECK(did<move_log_start>().to == offset{2});
  CHECK(said<peer::replica_progress>().log_start == offset{0});
  CHECK(said<peer::replica_fetch>().told_start == offset{2});
  SECTION("at once") {}
  SECTION("or later, if the disk was full") {
    note(follower->start_moved(offset{0}));
    CHECK(last.empty());
    note(follower->look_after());
    CHECK(did<move_log_start>().to == offset{2});
  }
  note(follower->start_moved(offset{2}));
  CHECK(said<peer::replica_progress>().log_start == offset{2});
}

TEST_CASE_METHOD(partition_follower_fixture,
                 "follower: a refusal is followed by a pause, and newer metadata ends it",
                 "[protocol][replication]") {
  begin(0, {});
  peer::replica_refused refused;
  refused.epoch = leader_epoch{5};
  refused.life = incarnation{20};
  note(follower->hear(refused, now));
  CHECK(last.empty());
  REQUIRE(follower->next_deadline());
  CHECK(*follower->next_deadline() == now + 20ms);
  note(follower->ask_again(now));
  CHECK(said<peer::replica_fetch>().from == offset{0});
}

TEST_CASE_METHOD(partition_follower_fixture, "follower: in sync it waits without a clock, else it asks again",
                 "[protocol][replication]") {
  begin(0, {});
  note(follower->learn(true, now));
  CHECK(said<peer::replica_fetch>().from == offset{0});
  CHECK(follower->next_deadline()); // the first answer is due at once
  data(0, {});
  CHECK_FALSE(follower->next_deadline());
  note(follower->tick(now + 1h));
  CHECK(last.empty());
  note(follower->learn(true, now));
  CHECK(last.empty()); // another member has changed
  note(follower->learn(false, now));
  CHECK(said<peer::replica_fetch>().from == offset{0}); // the leader has missed something
  CHECK(follower->next_deadline() == now + 10s);
  note(follower->tick(now + 10s));
  CHECK(said<peer::replica_fetch>().from == offset{0});
}

TEST_CASE_METHOD(partition_follower_fixture, "follower: a damaged batch is not written, and asked for again",
                 "[protocol][replication]") {
  begin(0, {});
  auto bad = batch(0, 4);
  bad.back() ^= 1;
  data(0, bad);
  CHECK(did<complain>().why.code == ec::corrupt_message);
  CHECK(follower->log_end() == offset{0});
  now += 20ms;
  note(follower->tick(now));
  CHECK(said<peer::replica_fetch>().from == offset{0});
}

// A leader that is just ending takes messages with it.
TEST_CASE_METHOD(partition_follower_fixture, "follower: a first fetch without an answer is soon sent again",
                 "[protocol][replication]") {
  begin(0, {});
  CHECK(*follower->next_deadline() == now + 200ms);
  now += 200ms;
  note(follower->tick(now));
  CHECK(said<peer::replica_fetch>().from == offset{0});
  CHECK(*follower->next_deadline() == now + 400ms);
  data(0, {});
  CHECK(*follower->next_deadline() == now + 10s);
}

TEST_CASE_METHOD(partition_follower_fixture,
                 "follower: outside the in-sync set it sets committed records aside, and a member stops",
                 "[protocol][replication]") {
  follower_start start{.epoch = leader_epoch{5},
                       .leader = node_id{1},
                       .life = incarnation{20},
                       .log_end = offset{600},
                       .lineage = {{leader_epoch{1}, offset{0}}}};
  start.committed_end = offset{590};
  start.in_sync = GENERATE(false, true);
  follower.emplace(start);
  note(follower->begin(now));
  note(follower->hear(
      peer::replica_diverged{{}, leader_epoch{5}, incarnation{20}, leader_epoch{1}, offset{300}}, now));
  if (start.in_sync) {
    CHECK(did<stop_following>().lost_from == offset{300});
    CHECK(did<stop_following>().committed_end == offset{590});
  } else {
    CHECK(did<truncate_log>().set_aside);
    CHECK(did<truncate_log>().committed_end == offset{590});
  }
}

TEST_CASE_METHOD(partition_follower_fixture,
                 "follower: a log that ends below a removed tombstone must be copied anew",
                 "[protocol][replication]") {
  auto data_at = [](int64_t from, int64_t purged_end) {
    peer::replica_data data{{}, leader_epoch{5}, incarnation{20}, offset{from}, bytes::take(batch(from, 1))};
    data.purged_end = offset{purged_end};
    return data;
  };
  begin(10, {{leader_epoch{1}, offset{0}}});
  note(follower->hear(data_at(10, 10), now));
  CHECK(did<write_batches>().batches.size() == 1);
  note(follower->hear(data_at(11, 50), now));
  CHECK_THAT(did<stop_following>().why.message, Catch::Contains("tombstones up to 50"));

  begin(0, {}); // the new copy takes the bound over
  note(follower->hear(data_at(0, 50), now));
  note(follower->hear(data_at(1, 50), now));
  CHECK(did<write_batches>().purged.end == offset{50});
}

TEST_CASE_METHOD(partition_follower_fixture, "follower: a copy takes over the leader's marks of tombstones",
                 "[protocol][replication]") {
  peer::replica_data data{{}, leader_epoch{5}, incarnation{20}, offset{0}, bytes::take(batch(0, 1))};
  data.purged_end = offset{50};
  begin(0, {});
  data.tombstones_end = offset{30};
  data.unclassified_end = offset{20};
  note(follower->hear(data, now));
  CHECK(did<write_batches>().purged == purge_marks{offset{50}, offset{30}, offset{20}});
}
