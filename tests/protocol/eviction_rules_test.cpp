// The local start at leader and followers, and the room that a full disk asks for.
#include "protocol/hosting/room_watch.hpp"
#include "protocol/partition/follower_reads.hpp"
#include "tests/protocol/partition_follower_fixture.hpp"
#include "tests/protocol/replicated_fixture.hpp"

using namespace pessoa;
using namespace pessoa::protocol;
using namespace std::chrono_literals;

namespace {

// Epoch 1 has written ten records, and all replicas have them.
struct evicting_leader : replicated_fixture {
  evicting_leader() {
    begin(10);
    join_all();
    told.clear();
  }
  void evict(int64_t start) { note(leader->local_start_moved(offset{start}, now)); }
  [[nodiscard]] static peer::replica_fetch fetch_of_node_2(int64_t from, int32_t last_epoch = 1) {
    return {{}, leader_epoch{3}, incarnation{12}, offset{from}, leader_epoch{last_epoch}, offset{10}};
  }
  void ask_as_node_2(const peer::replica_fetch& fetch) {
    told.clear();
    note(leader->follower_asks(node_id{2}, fetch, now));
  }
  template <class T>
  [[nodiscard]] T last_told() const {
    REQUIRE_FALSE(told.empty());
    return std::get<T>(told.back().what);
  }
};

struct evicting_follower : partition_follower_fixture {
  bool is_removed = false;

  // Epoch 1 has written its log.
  void begin_at(int64_t local_start, int64_t log_end) {
    follower.emplace(follower_start{.key = {},
                                    .epoch = leader_epoch{5},
                                    .leader = node_id{1},
                                    .life = incarnation{20},
                                    .log_end = offset{log_end},
                                    .lineage = {{leader_epoch{1}, offset{0}}},
                                    .in_sync = in_sync,
                                    .settings = {},
                                    .compacted_end = offset{2},
                                    .removed = is_removed,
                                    .local_start = offset{local_start}});
    note(follower->begin(now));
  }
  [[nodiscard]] peer::replica_data news(int64_t high_watermark, int64_t local_start) const {
    peer::replica_data out{{}, leader_epoch{5},       incarnation{20}, follower->log_end(), {},
                           {}, offset{high_watermark}};
    out.consumer_stable = out.high_watermark;
    out.local_start = offset{local_start};
    out.evicted_time = timestamp{77};
    return out;
  }
  // The leader has evicted 2 to 30, and its epoch 1 ends at `end`.
  [[nodiscard]] static peer::replica_diverged outrun(int64_t end) {
    peer::replica_diverged out{{}, leader_epoch{5}, incarnation{20}, leader_epoch{1}, offset{end}, offset{2}};
    out.local_start = offset{30};
    out.evicted_time = timestamp{77};
    out.epochs = {{leader_epoch{1}, offset{0}}, {leader_epoch{4}, offset{end}}};
    return out;
  }
  void find_objects() { note(follower->bucket_has(follower->wanted_check().value())); }
  [[nodiscard]] std::pair<int64_t, int64_t> wanted() const {
    const auto check = follower->wanted_check().value_or(bucket_check{});
    return {check.from.value(), check.to.value()};
  }
  [[nodiscard]] bool evicts() const {
    return std::ranges::any_of(last,
                               [](auto& each) { return std::holds_alternative<move_local_start>(each); });
  }
};

} // namespace

TEST_CASE_METHOD(evicting_leader,
                 "eviction: a fetch below the local start goes to the bucket, and to no follower",
                 "[protocol][eviction]") {
  move_start(2);
  evict(6);
  evict(4);
  CHECK(leader->local_start() == offset{6});
  CHECK(fetch_error_of(fetch(1)) == ec::offset_out_of_range);
  CHECK(reads.contains(fetch(6)));
  note(leader->fetch(
      {.id = 900, .from = offset{5}, .deadline = now + 1s, .known_epoch = {}, .nearby = {node_id{2}}}, now));
  REQUIRE(evicted_reads.contains(900));
  CHECK(evicted_reads.at(900).log_start == offset{2});
  CHECK(evicted_reads.at(900).high_watermark == offset{10});
  CHECK(evicted_reads.at(900).last_stable == offset{10});
}

TEST_CASE_METHOD(evicting_leader, "eviction: a fetch does not wait for more bytes behind evicted records",
                 "[protocol][eviction]") {
  produce(plain_batch());
  commit_all();
  report(2, 11);
  report(3, 11);
  CHECK(leader->committed_bytes() == 100);
  const auto waiting = fetch(10, 5000);
  REQUIRE(leader->parked_fetches() == 1);
  evict(11);
  CHECK(evicted_reads.contains(waiting));
  CHECK(evicted_reads.contains(fetch(10, 5000)));
}

TEST_CASE_METHOD(evicting_leader, "eviction: a new leader's offsets are not below its local start",
                 "[protocol][eviction]") {
  producer_table producers;
  auto open = batch_of(7, 0, 0).header;
  open.attributes = 0x10;
  producers.apply(open, wall);
  leader.emplace(leader_start{.key = {},
                              .epoch = leader_epoch{3},
                              .log_end = offset{10},
                              .producers = producers,
                              .settings = {},
                              .self = node_id{1},
                              .lineage = {{leader_epoch{1}, offset{0}}},
                              .committed = partition,
                              .local_start = offset{6}});
  CHECK(leader->high_watermark() == offset{6});
  CHECK(leader->last_stable() == offset{6});
  join_all();
  CHECK(leader->last_stable() == offset{6});
}

TEST_CASE_METHOD(evicting_leader, "eviction: an idle follower hears of a new local start, once",
                 "[protocol][eviction]") {
  auto asked = fetch_of_node_2(10);
  asked.window_bytes = GENERATE(0U, 1000U);
  ask_as_node_2(asked);
  REQUIRE(told.empty());
  evict(6);
  CHECK(last_told<peer::replica_data>().local_start == offset{6});
  ask_as_node_2(asked); // the answer was lost
  CHECK(last_told<peer::replica_data>().local_start == offset{6});
  asked.told_local_start = offset{6};
  ask_as_node_2(asked);
  pass(250);
  CHECK(told.empty());
  produce(plain_batch());
  write(11);
  CHECK(follower_reads.back().local_start == offset{6});
}

TEST_CASE_METHOD(evicting_leader, "eviction: a follower that ends below the local start is sent there",
                 "[protocol][eviction]") {
  evict(6);
  ask_as_node_2(fetch_of_node_2(5));
  CHECK(told.back().begins_anew);
  CHECK(last_told<peer::replica_diverged>().log_start == offset{0});
  CHECK(last_told<peer::replica_diverged>().local_start == offset{6});
  ask_as_node_2(fetch_of_node_2(6));
  CHECK(follower_reads.back().fetch.from == offset{6});
}

TEST_CASE_METHOD(evicting_leader, "eviction: a removed replica may go if the bucket has its records",
                 "[protocol][eviction]") {
  evict(6);
  auto asked = fetch_of_node_2(5);
  asked.removed = true;
  ask_as_node_2(asked);
  CHECK(last_told<peer::replica_data>().from == offset{5});
  CHECK(last_told<peer::replica_data>().local_start == offset{6});
  asked.last_epoch = leader_epoch{2};
  ask_as_node_2(asked);
  CHECK(last_told<peer::replica_diverged>().local_start == offset{0});
}

TEST_CASE_METHOD(evicting_leader, "eviction: no consumer is sent to a follower that has evicted its offset",
                 "[protocol][eviction]") {
  peer::replica_progress progress{{}, leader_epoch{3}, incarnation{12}, offset{10}};
  progress.local_start = offset{6};
  note(leader->follower_reports(node_id{2}, progress, now));
  for (const request_id at : {5U, 6U})
    note(leader->fetch({.id = 900 + at,
                        .from = offset{static_cast<int64_t>(at)},
                        .deadline = now + 1s,
                        .known_epoch = {},
                        .nearby = {node_id{2}}},
                       now));
  CHECK(reads.contains(905));
  CHECK(fetch_answers.at(906)->read_replica == node_id{2});
}

TEST_CASE_METHOD(evicting_leader, "eviction: tombstones stay while the leader has evicted records",
                 "[protocol][eviction]") {
  leader->compacted(offset{9});
  CHECK(leader->cleaned_by_all() == offset{9});
  evict(6);
  CHECK(leader->cleaned_by_all() == offset{0});
  move_start(6);
  CHECK(leader->cleaned_by_all() == offset{9});
}

TEST_CASE_METHOD(evicting_leader, "eviction: a follower's request for room is taken once",
                 "[protocol][eviction]") {
  CHECK_FALSE(leader->take_room_request());
  auto asked = fetch_of_node_2(10);
  asked.wants_room = true;
  ask_as_node_2(asked);
  CHECK(leader->take_room_request());
  evict(6);
  CHECK_FALSE(leader->take_room_request());
}

TEST_CASE_METHOD(evicting_follower,
                 "eviction: a follower takes the local start whole, when it is committed here",
                 "[protocol][eviction]") {
  begin_at(0, 5);
  data(5, batch(5, 5));
  note(follower->hear(news(6, 6), now));
  CHECK(follower->high_watermark() == offset{5});
  CHECK_FALSE(evicts());
  CHECK(said<peer::replica_fetch>().told_local_start == offset{6});
  CHECK_FALSE(follower->wanted_check());
  note(follower->synced(offset{6}, now));
  find_objects();
  CHECK(did<move_local_start>().to == offset{6});
  CHECK(did<move_local_start>().max_time == timestamp{77});
  SECTION("at once") {}
  SECTION("or later, if the disk was full") {
    note(follower->local_start_moved(offset{0}));
    CHECK_FALSE(follower->wanted_check());
    note(follower->look_after());
    find_objects();
    CHECK(did<move_local_start>().to == offset{6});
  }
  note(follower->local_start_moved(offset{6}));
  CHECK(said<peer::replica_progress>().log_start == offset{0});
  CHECK(said<peer::replica_progress>().local_start == offset{6});
  CHECK(said<peer::replica_progress>().compacted_end == offset{0});
  note(follower->start_moved(offset{6}));
  CHECK(said<peer::replica_progress>().compacted_end == offset{2});
}

TEST_CASE_METHOD(evicting_follower, "eviction: a follower evicts only as far as its own node has checked",
                 "[protocol][eviction]") {
  begin_at(2, 9);
  note(follower->hear(news(9, 5), now));
  CHECK_FALSE(evicts());
  CHECK(wanted() == std::pair<int64_t, int64_t>{2, 5});
  const auto earlier = follower->wanted_check().value();
  note(follower->hear(news(9, 8), now));
  note(follower->look_after());
  CHECK_FALSE(evicts());
  CHECK(follower->local_start() == offset{2});
  note(follower->bucket_has(earlier));
  CHECK(did<move_local_start>().to == offset{5});
  CHECK(wanted() == std::pair<int64_t, int64_t>{5, 8});
}

TEST_CASE_METHOD(evicting_follower,
                 "eviction: an outrun follower keeps its records until they are checked or deleted",
                 "[protocol][eviction]") {
  begin_at(0, 5);
  note(follower->hear(outrun(7), now));
  CHECK(last.empty());
  CHECK(wanted() == std::pair<int64_t, int64_t>{2, 5});
  note(follower->bucket_has({offset{2}, offset{4}, bucket_check::cause::outrun}));
  CHECK(last.empty());
  note(follower->tick(follower->next_deadline().value()));
  CHECK(said<peer::replica_fetch>().from == offset{5});
  auto later = outrun(7);
  later.log_start = offset{5};
  note(follower->hear(later, now));
  CHECK(did<begin_log_at>().at == offset{30});
}

TEST_CASE_METHOD(evicting_follower, "eviction: a replica without records begins at the local start unchecked",
                 "[protocol][eviction]") {
  begin_at(5, 5);
  note(follower->hear(outrun(7), now));
  CHECK(did<begin_log_at>().at == offset{30});
}

TEST_CASE_METHOD(evicting_follower,
                 "eviction: a removed replica checks the records that the leader has evicted",
                 "[protocol][eviction]") {
  is_removed = true;
  begin_at(2, 9);
  note(follower->hear(news(0, 6), now));
  CHECK_FALSE(follower->matched());
  CHECK(wanted() == std::pair<int64_t, int64_t>{2, 6});
  find_objects();
  CHECK(follower->matched());
}

TEST_CASE_METHOD(evicting_follower, "eviction: a follower that has evicted more than its leader goes on",
                 "[protocol][eviction]") {
  in_sync = true;
  begin_at(6, 9);
  note(follower->hear(news(4, 3), now));
  CHECK_FALSE(follower->wanted_check());
  CHECK(follower->high_watermark() == offset{6});
  data(9, batch(9, 5));
  CHECK(did<write_batches>().batches.size() == 1);
  follower_reads reads{{}, 10};
  const auto at = [&](int64_t from) {
    return reads
        .fetch({.id = 1, .from = offset{from}, .deadline = now, .known_epoch = {}},
               {*follower, {}, true, now})
        .at(0);
  };
  CHECK(std::get<answer_fetch>(at(5)).outcome.error().code == ec::not_leader);
  note(follower->hear(news(9, 3), now));
  CHECK(std::get<read_log>(at(6)).log_start == offset{0});
}

TEST_CASE_METHOD(evicting_follower,
                 "eviction: an outrun follower sets aside what differs, and then begins at the local start",
                 "[protocol][eviction]") {
  begin_at(0, 9);
  note(follower->hear(outrun(7), now));
  CHECK(did<truncate_log>().to == offset{7});
  CHECK(did<truncate_log>().set_aside);
  note(follower->log_cut(offset{0}, offset{7}, {{leader_epoch{1}, offset{0}}}, now));
  note(follower->hear(outrun(7), now));
  find_objects();
  const auto begin = did<begin_log_at>();
  CHECK(begin.at == offset{30});
  REQUIRE(begin.evicted);
  CHECK(begin.evicted->log_start == offset{2});
  CHECK(begin.evicted->max_time == timestamp{77});
  note(follower->log_cut(offset{2}, offset{30}, begin.evicted->lineage, now, offset{30}));
  CHECK(said<peer::replica_fetch>().from == offset{30});
  CHECK(said<peer::replica_fetch>().last_epoch == leader_epoch{4});
  diverged(1, 7, 2); // about the log that is gone
  CHECK(last.empty());
  note(follower->hear(outrun(7), now)); // its fetch was sent twice
  CHECK(last.empty());
  auto first = news(30, 30);
  first.purged_end = offset{35}; // the topic was compacted once
  note(follower->hear(first, now));
  CHECK(follower->matched());
}

TEST_CASE_METHOD(evicting_follower,
                 "eviction: a follower that differs below its local start stops, to be copied again",
                 "[protocol][eviction]") {
  begin_at(8, 9);
  note(follower->hear(outrun(7), now));
  CHECK(did<stop_following>().why.code == ec::corrupt_data);
  CHECK(did<stop_following>().lost_from == offset{7});
}

TEST_CASE_METHOD(evicting_follower, "eviction: a follower refuses epochs that no log can have",
                 "[protocol][eviction]") {
  begin_at(0, 5);
  auto wrong = outrun(7);
  wrong.epochs.push_back(GENERATE(
      peer::epoch_start{leader_epoch{4}, offset{9}}, peer::epoch_start{leader_epoch{6}, offset{9}},
      peer::epoch_start{leader_epoch{5}, offset{7}}, peer::epoch_start{leader_epoch{5}, offset{30}}));
  note(follower->hear(wrong, now));
  find_objects();
  CHECK(did<complain>().why.code == ec::corrupt_message);
}

TEST_CASE_METHOD(evicting_follower, "eviction: a replica that began at the local start knows a retried batch",
                 "[protocol][eviction]") {
  auto evicted = batch_of(7, 0, 3);
  evicted.header.base_offset = offset{29};
  producer_table of_leader;
  of_leader.apply(evicted.header, timestamp{1'000'000});
  auto answer = outrun(7);
  answer.producers = bytes::take(of_leader.below(offset{30}).encode());
  begin_at(0, 5);
  note(follower->hear(answer, now));
  find_objects();
  partition_fixture elected;
  elected.leader.emplace(leader_start{.key = {},
                                      .epoch = leader_epoch{6},
                                      .log_start = offset{2},
                                      .log_end = offset{30},
                                      .producers = did<begin_log_at>().producers,
                                      .settings = {},
                                      .local_start = offset{30}});
  const auto retried = elected.answer_of(elected.produce(batch_of(7, 0, 3)));
  CHECK(retried.duplicate);
  CHECK(retried.base == offset{29});
}

TEST_CASE_METHOD(evicting_follower, "eviction: a follower asks for room with a new fetch",
                 "[protocol][eviction]") {
  begin_at(0, 5);
  auto first = news(5, 0);
  first.stays_parked = true;
  first.fetch_number = said<peer::replica_fetch>().number;
  note(follower->hear(first, now));
  note(follower->ask_for_room(now));
  CHECK(said<peer::replica_fetch>().wants_room);
  CHECK(said<peer::replica_fetch>().number > first.fetch_number);
  note(follower->ask_again(now));
  CHECK_FALSE(said<peer::replica_fetch>().wants_room);
}

TEST_CASE("room: space is short below a tenth of the disk, or four reserves", "[protocol][eviction]") {
  CHECK_FALSE(room_watch{}.check({1000, 100, 10}, {}));
  CHECK(room_watch{}.check({1000, 99, 10}, {}) == 1U);
  CHECK(room_watch{}.check({1000, 150, 50}, {}) == 50U);
}

TEST_CASE("room: rounds follow the writes, and become rare on a disk that just stays short",
          "[protocol][eviction]") {
  constexpr uint64_t mib = 1U << 20U;
  room_watch watch;
  instant now{};
  const auto rounds = [&](uint64_t free_bytes, duration span) {
    int count = 0;
    for (const auto end = now + span; now < end; now += 200ms)
      count += watch.check({1000 * mib, free_bytes, 10 * mib}, now) ? 1 : 0;
    return count;
  };
  CHECK(rounds(90 * mib, 63s) == 6);
  CHECK(rounds(90 * mib, 10min) == 10);
  CHECK(rounds(69 * mib, 200ms) == 1);
  CHECK(rounds(68 * mib, 200ms) == 0);
  CHECK(rounds(9 * mib, 21s) == 11);
  CHECK(rounds(100 * mib, 1min) == 0);
  CHECK(rounds(99 * mib, 200ms) == 1);
}

TEST_CASE("room: the largest logs are evicted until they cover the shortage", "[protocol][eviction]") {
  const auto key = [](int32_t index) { return partition_key{topic_id{}, partition_id{index}}; };
  const std::vector<log_size> logs{{key(0), 10}, {key(1), 50}, {key(2), 0}, {key(3), 30}};
  CHECK(logs_to_evict(logs, 50) == std::vector{key(1)});
  CHECK(logs_to_evict(logs, 51) == std::vector{key(1), key(3)});
  CHECK(logs_to_evict(logs, 1000) == std::vector{key(1), key(3), key(0)});
}
