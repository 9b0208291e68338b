// A follower's fetch that stays parked at the leader, from both sides.
#include "tests/protocol/partition_follower_fixture.hpp"
#include "tests/protocol/replicated_fixture.hpp"

using namespace pessoa;
using namespace pessoa::protocol;
using namespace std::chrono_literals;

namespace {

// Node 2 has a window of three batches.
struct pipelining_leader : replicated_fixture {
  pipelining_leader() {
    join_all();
    open_window(0, 1);
    told.clear();
  }
  void open_window(int64_t from, int64_t number) {
    peer::replica_fetch fetch{
        {}, leader_epoch{3}, incarnation{12}, offset{from}, from > 0 ? leader_epoch{3} : no_epoch};
    fetch.number = number;
    fetch.window_bytes = 300;
    note(leader->follower_asks(node_id{2}, fetch, now));
  }
  void store(int batches) {
    for (int i = 0; i < batches; ++i)
      produce(plain_batch());
    commit_all();
  }
  void finish_read() {
    note(leader->follower_read(node_id{2}, sent_batches{follower_reads.back().fetch.from + 1, 100}, now));
  }
  [[nodiscard]] size_t news_for_node_2() const {
    return static_cast<size_t>(std::ranges::count(told, node_id{2}, &tell_follower::to));
  }
};

struct pipelining_follower : partition_follower_fixture {
  pipelining_follower() {
    in_sync = true;
    begin(0, {});
  }
  void stream(int64_t from, int64_t number) {
    peer::replica_data answer{{}, leader_epoch{5}, incarnation{20}, offset{from}, bytes::take(batch(from, 5)),
                              {}};
    answer.fetch_number = number;
    answer.stays_parked = true;
    note(follower->hear(answer, now));
  }
};

} // namespace

TEST_CASE_METHOD(pipelining_leader,
                 "pipelining: the leader sends up to the window, and goes on after a report",
                 "[protocol][replication]") {
  store(5);
  for (int64_t i = 0; i < 3; ++i) {
    REQUIRE(std::ssize(follower_reads) == i + 1);
    CHECK(follower_reads.back().fetch.from == offset{i});
    CHECK(follower_reads.back().stays_parked);
    finish_read();
  }
  CHECK(follower_reads.size() == 3);
  report(2, 1);
  REQUIRE(follower_reads.size() == 4);
  CHECK(follower_reads.back().fetch.from == offset{3});
}

TEST_CASE_METHOD(pipelining_leader, "pipelining: a report that overtakes the end of a read frees its bytes",
                 "[protocol][replication]") {
  store(2);
  report(2, 1);
  note(leader->follower_read(node_id{2}, sent_batches{offset{1}, 1000}, now));
  CHECK(follower_reads.size() == 2);
}

TEST_CASE_METHOD(pipelining_leader, "pipelining: a read for a replaced fetch does not advance the new one",
                 "[protocol][replication]") {
  store(2);
  open_window(0, 2);
  finish_read();
  REQUIRE(follower_reads.size() == 2);
  CHECK(follower_reads.back().fetch.from == offset{0});
  CHECK(follower_reads.back().fetch.number == 2);
}

TEST_CASE_METHOD(pipelining_leader, "pipelining: a fetch ends when its read fails, or its replica is removed",
                 "[protocol][replication]") {
  store(2);
  SECTION("failed") { note(leader->follower_read(node_id{2}, std::nullopt, now)); }
  SECTION("removed") {
    partition.state.replicas = {node_id{1}, node_id{3}};
    set_in_sync(partition.state.replicas);
    finish_read();
  }
  store(1);
  CHECK(follower_reads.size() == 1);
}

TEST_CASE_METHOD(pipelining_leader, "pipelining: a replica that a move adds gets one answer for each fetch",
                 "[protocol][replication]") {
  partition.state.adding = {node_id{2}};
  set_in_sync({node_id{1}, node_id{3}});
  open_window(0, 2);
  store(2);
  finish_read();
  REQUIRE(follower_reads.size() == 1);
  CHECK_FALSE(follower_reads.back().stays_parked);
}

TEST_CASE_METHOD(pipelining_leader,
                 "pipelining: a follower with consumers gets the high watermark at once, and once",
                 "[protocol][replication]") {
  const bool has_consumers = GENERATE(false, true);
  store(1);
  finish_read();
  report(3, 1);
  peer::replica_progress progress{{}, leader_epoch{3}, incarnation{12}, offset{1}};
  progress.has_consumers = has_consumers;
  note(leader->follower_reports(node_id{2}, progress, now));
  CHECK(news_for_node_2() == (has_consumers ? 1 : 0));
  pass(250);
  pass(250);
  CHECK(news_for_node_2() == 1);
}

TEST_CASE_METHOD(pipelining_follower,
                 "pipelining: a follower does not ask again while its fetch stays parked",
                 "[protocol][replication]") {
  CHECK(said<peer::replica_fetch>().window_bytes == follower_settings{}.unsynced_bytes_max);
  stream(0, 1);
  stream(1, 1);
  REQUIRE(last.size() == 1);
  CHECK(did<write_batches>().batches.size() == 1);
  CHECK(follower->log_end() == offset{2});
  CHECK_FALSE(follower->next_deadline());
}

TEST_CASE_METHOD(pipelining_follower,
                 "pipelining: a follower fetches anew once, and drops the rest of the old answers",
                 "[protocol][replication]") {
  stream(0, 1);
  SECTION("data that does not continue its log") { stream(2, 1); }
  SECTION("a renewed link") { note(follower->ask_again(now)); }
  SECTION("a refused write") {
    note(follower->write_refused(offset{0}, {}, now));
    note(follower->tick(now + 1s));
  }
  const auto next = said<peer::replica_fetch>();
  CHECK(next.number == 2);
  CHECK(next.from == follower->log_end());
  for (const auto from : {next.from.value(), int64_t{3}}) {
    stream(from, 1);
    CHECK(last.empty());
  }
  stream(next.from.value(), 2);
  CHECK(follower->log_end() == next.from + 1);
}

TEST_CASE_METHOD(pipelining_follower,
                 "pipelining: a slow first answer is still taken after the fetch was repeated",
                 "[protocol][replication]") {
  note(follower->tick(now + 1s));
  CHECK(said<peer::replica_fetch>().number == 1);
  stream(0, 1);
  CHECK(follower->log_end() == offset{1});
}
