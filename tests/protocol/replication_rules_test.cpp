// The rules of a leader with three replicas, step by step.
#include "tests/protocol/replicated_fixture.hpp"

using namespace pessoa;
using namespace pessoa::protocol;
using namespace std::chrono_literals;

TEST_CASE_METHOD(replicated_fixture,
                 "replication: acks=all waits for every in-sync disk, acks=1 for the leader's",
                 "[protocol][replication]") {
  join_all();
  auto all = produce(plain_batch()), one = produce(plain_batch(), acks::leader);
  commit_all();
  CHECK_FALSE(answered(all));
  CHECK(answer_of(one).base == offset{1});
  report(2, 2);
  CHECK_FALSE(answered(all));
  report(3, 1);
  CHECK(answer_of(all).base == offset{0});
  CHECK(leader->high_watermark() == offset{1});
}

TEST_CASE_METHOD(
    replicated_fixture,
    "replication: followers get a batch once it is written, and it commits when the leader has synced too",
    "[protocol][replication]") {
  join_all();
  for (int node : {2, 3})
    ask(node, 0, -1, 0);
  const auto first = produce(plain_batch()), second = produce(plain_batch());
  CHECK(follower_reads.empty());
  write(1);
  REQUIRE(follower_reads.size() == 2);
  CHECK(follower_reads[0].limit == offset{1});
  report(2, 1);
  report(3, 2); // more than it can have
  CHECK_FALSE(answered(first));
  CHECK(leader->high_watermark() == offset{0});
  commit(2);
  CHECK(answer_of(first).base == offset{0});
  report(2, 2);
  CHECK_FALSE(answered(second));
}

TEST_CASE_METHOD(replicated_fixture,
                 "replication: with too few replicas in sync acks=all is refused and nothing appended",
                 "[protocol][replication]") {
  join_all();
  set_in_sync({node_id{1}});
  auto refused = produce(batch_of(7, 0, 0));
  CHECK(error_of(refused) == ec::not_enough_replicas);
  CHECK(leader->log_end() == offset{0});
  CHECK(error_of(produce(plain_batch(), acks::leader)) == ec::none);
  commit_all();
  CHECK(leader->high_watermark() == offset{0}); // one disk is not enough for this topic
  set_in_sync({node_id{1}, node_id{2}});
  report(2, 1);
  CHECK(leader->high_watermark() == offset{1});
}

TEST_CASE_METHOD(replicated_fixture,
                 "replication: consumers are told nothing before the epoch's beginning is committed",
                 "[protocol][replication]") {
  begin(5);
  auto patient = fetch(2, 1, 10'000), hasty = fetch(2, 1, 100);
  note(leader->await_offsets(900, now + 10s, now));
  CHECK(offset_answers.empty());
  pass(200);
  CHECK(fetch_error_of(hasty) == ec::leader_not_available);
  join_all();
  CHECK(reads.contains(patient));
  confirm(2, 1);
  confirm(3, 1);
  REQUIRE(offset_answers.contains(900));
  CHECK(offset_answers.at(900).ok());
}

TEST_CASE_METHOD(replicated_fixture,
                 "replication: a leader reports its end only when followers confirm its epoch afterwards",
                 "[protocol][replication]") {
  join_all();
  told.clear();
  note(leader->await_offsets(900, now + 1s, now));
  note(leader->await_offsets(901, now + 1s, now));
  REQUIRE(told.size() == 2);
  CHECK(std::get<peer::replica_confirm>(told[0].what).round == 1);
  report(2, 0);
  CHECK(offset_answers.empty());
  const auto controller_says = [&](leader_epoch epoch) {
    partition_changed state;
    state.epoch = epoch;
    note(leader->epoch_query_answered(epoch_queries.back().round, state, now));
  };
  SECTION("each member has to answer, and a round serves only earlier requests") {
    confirm(2, 1);
    CHECK(offset_answers.empty());
    confirm(3, 1);
    CHECK(offset_answers.at(900).ok());
    CHECK_FALSE(offset_answers.contains(901));
    CHECK(std::get<peer::replica_confirm>(told.back().what).round == 2);
    confirm(2, 2);
    confirm(3, 2);
    CHECK(offset_answers.at(901).ok());
    CHECK(epoch_queries.empty());
  }
  SECTION("a silent member may have replaced all others, also if all must be in sync") {
    partition.state.min_in_sync = 3;
    set_in_sync(partition.state.isr);
    confirm(2, 1);
    pass(300);
    REQUIRE(epoch_queries.size() == 1);
    controller_says(leader_epoch{4});
    CHECK(epoch_queries.size() == 1);
    CHECK(offset_answers.empty());
  }
  SECTION("the controller answers for a slow member, at once from the second round on") {
    confirm(2, 1);
    pass(300);
    REQUIRE(epoch_queries.size() == 1);
    note(leader->await_offsets(902, now + 1s, now));
    controller_says(leader_epoch{3});
    CHECK(offset_answers.at(901).ok());
    CHECK_FALSE(offset_answers.contains(902));
    REQUIRE(epoch_queries.size() == 2);
    controller_says(leader_epoch{3});
    CHECK(offset_answers.at(902).ok());
    confirm(3, 3);
    confirm(2, 3);
    note(leader->await_offsets(903, now + 1s, now));
    CHECK(epoch_queries.size() == 2);
  }
  SECTION("a leader that is cut off asks again, and then refuses") {
    pass(300);
    CHECK(told.size() == 4);
    pass(800);
    CHECK(offset_answers.at(900).error().code == ec::leader_not_available);
  }
  SECTION("where one replica may commit alone, every member has to answer") {
    partition.state.min_in_sync = 1;
    set_in_sync(partition.state.isr);
    confirm(2, 1);
    CHECK(offset_answers.empty());
    set_in_sync({node_id{1}, node_id{2}});
    CHECK(offset_answers.at(900).ok());
  }
  SECTION("a set that is too small proves nothing") {
    set_in_sync({node_id{1}});
    CHECK(offset_answers.empty());
  }
}

TEST_CASE_METHOD(replicated_fixture,
                 "replication: old records go from the followers first, and last from the leader",
                 "[protocol][replication]") {
  join_all();
  produce(plain_batch(3));
  commit_all();
  for (int node : {2, 3}) {
    report(node, 3);
    ask(node, 3, 3, 3);
  }
  told.clear();
  note(leader->remove_before(offset{2}, now));
  REQUIRE(told.size() == 2); // at once: somebody waits
  CHECK(std::get<peer::replica_data>(told[0].what).log_start == offset{2});
  CHECK(leader->log_start() == offset{0});
  report(2, 3, 0, 2);
  CHECK(leader->removable() == offset{0});
  SECTION("when the last of them has removed them") { report(3, 3, 0, 2); }
  SECTION("or when the others are in sync without it") { set_in_sync({node_id{1}, node_id{2}}); }
  SECTION("never while too few are in sync, as any of the others may lead next") {
    set_in_sync({node_id{1}});
    CHECK(leader->removable() == offset{0});
    CHECK(leader->check_in_sync().error().code == ec::not_enough_replicas);
    return;
  }
  CHECK(leader->removable() == offset{2});
  move_start(2);
  CHECK(leader->log_start() == offset{2});
}

TEST_CASE_METHOD(replicated_fixture,
                 "replication: nobody joins the in-sync set with records that were removed",
                 "[protocol][replication]") {
  partition.state.isr = {node_id{1}, node_id{2}};
  begin(0);
  ask(2, 0, -1);
  produce(plain_batch(3));
  commit_all();
  report(2, 3);
  note(leader->remove_before(offset{2}, now));
  report(2, 3, 0, 2);
  move_start(2);
  ask(3, 3, 3);
  report(3, 3);
  CHECK(proposals.empty());
  report(3, 3, 0, 2);
  REQUIRE(proposals.size() == 1);
  CHECK(proposals[0].isr.size() == 3);
}

TEST_CASE_METHOD(replicated_fixture, "replication: a follower is fed what is durable, one read at a time",
                 "[protocol][replication]") {
  join_all();
  ask(2, 0, -1, 0);
  produce(plain_batch());
  CHECK(follower_reads.empty());
  commit_all();
  REQUIRE(follower_reads.size() == 1);
  CHECK(follower_reads[0].to == node_id{2});
  CHECK(follower_reads[0].limit == offset{1});
  ask(2, 0, -1, 0); // its link was renewed
  CHECK(follower_reads.size() == 1);
  note(leader->follower_read(node_id{2}, sent_batches{offset{1}, 100}, now));
  CHECK(follower_reads.size() == 2);
}

TEST_CASE_METHOD(replicated_fixture,
                 "replication: a follower hears of a new high watermark within milliseconds",
                 "[protocol][replication]") {
  join_all();
  produce(plain_batch());
  commit_all();
  ask(2, 1, 3, 0);
  report(2, 1);
  report(3, 1);
  told.clear();
  REQUIRE(leader->next_deadline());
  CHECK(*leader->next_deadline() <= now + 250ms);
  pass(250);
  REQUIRE(told.size() == 1);
  CHECK(std::get<peer::replica_data>(told[0].what).high_watermark == offset{1});
}

TEST_CASE_METHOD(
    replicated_fixture,
    "replication: what all replicas hold is what each has said, in sync or not, and is committed",
    "[protocol][replication]") {
  join_all();
  for (int i = 0; i < 3; ++i)
    produce(plain_batch());
  commit_all();
  leader->compacted(offset{3});
  report(2, 3);
  CHECK(leader->high_watermark() == offset{0});
  set_in_sync({node_id{1}, node_id{2}});
  CHECK(leader->high_watermark() == offset{3});
  CHECK(leader->cleaned_by_all() == offset{0});
  report(3, 2);
  CHECK(leader->cleaned_by_all() == offset{2});
  told.clear();
  ask(2, 3, 3, 0);
  pass(5);
  REQUIRE(told.size() == 1);
  CHECK(std::get<peer::replica_data>(told[0].what).cleaned_by_all == offset{2});
  ask(3, 0, -1, -1, 99); // another life of it
  CHECK(leader->cleaned_by_all() == offset{0});
}

TEST_CASE_METHOD(replicated_fixture,
                 "replication: tombstones stay until every replica has compacted past them",
                 "[protocol][replication]") {
  join_all();
  for (int i = 0; i < 3; ++i)
    produce(plain_batch());
  commit_all();
  auto compacted = [&](int node, int64_t end) {
    note(leader->follower_reports(
        node_id{node}, {{}, leader_epoch{3}, incarnation{10 + node}, offset{3}, offset{0}, 0, offset{end}},
        now));
  };
  compacted(2, 3);
  compacted(3, 1);
  CHECK(leader->cleaned_by_all() == offset{0});
  leader->compacted(offset{2});
  CHECK(leader->cleaned_by_all() == offset{1});
  compacted(3, 3);
  CHECK(leader->cleaned_by_all() == offset{2});
}

TEST_CASE_METHOD(replicated_fixture,
                 "replication: a removed replica is released only when its records are on the leader's disk",
                 "[protocol][replication]") {
  join_all();
  produce(plain_batch());
  auto check = [&](int64_t from) {
    told.clear();
    note(leader->follower_asks(
        node_id{9},
        {.epoch = leader_epoch{3}, .from = offset{from}, .last_epoch = leader_epoch{3}, .removed = true},
        now));
    return told.at(0).what;
  };
  CHECK(std::holds_alternative<peer::replica_refused>(check(1)));
  commit_all();
  CHECK(std::holds_alternative<peer::replica_data>(check(1)));
  CHECK(std::get<peer::replica_diverged>(check(2)).end == offset{1});
}

// By epoch and offset: logs of one length may differ (KIP-101).
TEST_CASE_METHOD(replicated_fixture, "replication: a log that goes on otherwise is told where the two part",
                 "[protocol][replication]") {
  begin(5);
  ask(2, 5, 2);
  REQUIRE(told.size() == 1);
  auto diverged = std::get<peer::replica_diverged>(told[0].what);
  CHECK(diverged.last_epoch == leader_epoch{1});
  CHECK(diverged.end == offset{5});
  ask(3, 9, 1);
  REQUIRE(told.size() == 2);
  CHECK(std::get<peer::replica_diverged>(told[1].what).end == offset{5});
}

TEST_CASE_METHOD(replicated_fixture,
                 "replication: a silent follower is proposed out, and counts until that is committed",
                 "[protocol][replication]") {
  join_all();
  produce(plain_batch());
  commit_all();
  for (int i = 0; i < 11; ++i) {
    report(2, 1);
    pass(1000);
  }
  REQUIRE(proposals.size() == 1);
  CHECK(proposals[0].isr
        == std::vector<member_life>{{node_id{1}, incarnation{11}}, {node_id{2}, incarnation{12}}});
  CHECK(leader->high_watermark() == offset{0});
  // No controller answered: the same is asked again.
  note(leader->proposal_answered(std::nullopt, now));
  pass(600);
  REQUIRE(proposals.size() == 2);
  CHECK(proposals[1] == proposals[0]);
  set_in_sync({node_id{1}, node_id{2}});
  CHECK(leader->high_watermark() == offset{1});
}

TEST_CASE_METHOD(replicated_fixture,
                 "replication: a follower joins the set when it has all, in its present life",
                 "[protocol][replication]") {
  partition.state.isr = {node_id{1}, node_id{2}};
  begin(5);
  ask(3, 4, 1);
  report(3, 4);
  CHECK(proposals.empty());
  report(3, 5);
  REQUIRE(proposals.size() == 1);
  CHECK(proposals[0].isr.size() == 3);
  begin(5);
  proposals.clear();
  ask(3, 5, 1, -1, 99); // registered is another life
  report(3, 5, 99);
  CHECK(proposals.empty());
}

TEST_CASE_METHOD(replicated_fixture,
                 "replication: a member that has lost what it reported leaves the set at once",
                 "[protocol][replication]") {
  begin(5);
  join_all();
  partition.lives[node_id{2}] = incarnation{50};
  note(leader->learn(partition, now));
  ask(2, 3, 1, -1, 50);
  report(2, 3, 50);
  REQUIRE(proposals.size() == 1);
  CHECK(proposals[0].isr.size() == 2);
}

TEST_CASE_METHOD(replicated_fixture,
                 "replication: nobody is woken for news that a follower has heard meanwhile",
                 "[protocol][replication]") {
  join_all();
  produce(plain_batch());
  commit_all();
  report(2, 1);
  report(3, 1);
  ask(2, 1, 3, 0); // the high watermark is 1: that is told in a moment
  ask(2, 1, 3, 1); // another answer has told it
  now += 1s;
  note(leader->tick(now, wall));
  auto due = leader->next_deadline();
  CHECK((!due || *due > now));
}

TEST_CASE_METHOD(replicated_fixture, "replication: after a long rest nobody lags at the first record",
                 "[protocol][replication]") {
  join_all();
  now += 1h;
  produce(plain_batch());
  commit_all();
  note(leader->tick(now, wall));
  CHECK(proposals.empty());
  now += settings.replica_lag_max;
  report(2, 1);
  note(leader->tick(now, wall));
  REQUIRE(proposals.size() == 1);
  CHECK(proposals[0].isr.size() == 2); // node 3 has said nothing since
}

TEST_CASE_METHOD(replicated_fixture,
                 "replication: a leader that waits for the controller is not woken for members that lag",
                 "[protocol][replication]") {
  join_all();
  produce(plain_batch());
  commit_all();
  now += settings.replica_lag_max;
  note(leader->tick(now, wall));
  REQUIRE(proposals.size() == 1);
  // The set has changed by another's word, and the answer is still to come.
  ++partition.state.partition_epoch;
  note(leader->learn(partition, now));
  auto due = leader->next_deadline();
  CHECK((!due || *due > now));
}

TEST_CASE_METHOD(replicated_fixture, "replication: a leader whose disk stands still hands over",
                 "[protocol][replication]") {
  join_all();
  now += 1h;
  produce(plain_batch());
  now += settings.replica_lag_max - 1ms;
  auto waiting = produce(plain_batch());
  note(leader->tick(now, wall));
  REQUIRE(proposals.empty());
  REQUIRE(leader->next_deadline() == now + 1ms);
  SECTION("not when the write ends in time") {
    commit_all();
    note(leader->tick(now += 1ms, wall));
    CHECK(proposals.empty());
  }
  SECTION("not when the others are too few") {
    partition.lives.erase(node_id{3});
    set_in_sync({node_id{1}, node_id{2}});
    note(leader->tick(now += 1ms, wall));
    CHECK_FALSE(leader->in_sync().outstanding());
  }
  SECTION("otherwise") {
    note(leader->tick(now += 1ms, wall));
    REQUIRE(proposals.size() == 1);
    REQUIRE(proposals[0].isr.size() == 2);
    CHECK(proposals[0].isr[0].node == node_id{2});
    partition_changed answer;
    answer.replicas = answer.isr = partition.state.replicas;
    answer.partition_epoch = partition.state.partition_epoch + 1;
    SECTION("the news of a successor ends its epoch") {
      answer.leader = node_id{2};
      answer.epoch = leader_epoch{4};
      note(leader->proposal_answered(answer, now));
      CHECK(error_of(waiting) == ec::unknown_result);
      CHECK(error_of(produce(plain_batch())) == ec::not_leader);
    }
    SECTION("after a refusal it waits as long again") {
      answer.leader = node_id{1};
      answer.epoch = leader_epoch{3};
      note(leader->proposal_answered(answer, now));
      note(leader->tick(now += settings.replica_lag_max - 1ms, wall));
      CHECK_FALSE(leader->in_sync().outstanding());
      note(leader->tick(now += 1ms, wall));
      CHECK(leader->in_sync().outstanding());
    }
  }
}

TEST_CASE_METHOD(replicated_fixture, "replication: any answer that names a successor ends the epoch",
                 "[protocol][replication]") {
  join_all();
  auto waiting = produce(plain_batch());
  commit_all();
  report(2, 1);
  note(leader->tick(now += settings.replica_lag_max + 1s, wall));
  REQUIRE(proposals.size() == 1);
  REQUIRE_FALSE(leader->hands_over());
  partition_changed answer;
  answer.leader = node_id{2};
  answer.epoch = leader_epoch{4};
  note(leader->proposal_answered(answer, now));
  CHECK(error_of(waiting) == ec::unknown_result);
  CHECK(error_of(produce(plain_batch())) == ec::not_leader);
}

TEST_CASE_METHOD(replicated_fixture, "restore: a batch is stored once, at its own offset, and leaves no hole",
                 "[protocol][restore]") {
  join_all();
  auto gap = plain_batch(5);
  gap.header.record_count = 0;
  auto first = restore(0, gap), repeated = restore(0, gap), second = restore(5, plain_batch(2));
  CHECK(error_of(restore(8, plain_batch())) == ec::offset_out_of_range);
  CHECK(error_of(restore(6, plain_batch(2))) == ec::offset_out_of_range);
  CHECK(leader->log_end() == offset{7});
  commit_all();
  report(2, 7);
  CHECK_FALSE(answered(repeated));
  report(3, 7);
  CHECK_FALSE(answer_of(first).duplicate);
  CHECK(answer_of(repeated).duplicate);
  CHECK(answer_of(second).base == offset{5});
  CHECK(answer_of(restore(5, plain_batch(2))).duplicate);
  CHECK(leader->log_end() == offset{7});
}

// -- links that are down ---

namespace {

struct cut_fixture : replicated_fixture {
  void cut(std::initializer_list<int> nodes, bool isolated = false, bool may_hand_over = true) {
    reachability links{{}, isolated};
    for (int node : nodes)
      links.unreachable.insert(node_id{node});
    note(leader->links_changed(links, may_hand_over, now));
  }
  [[nodiscard]] std::vector<int> proposed() const {
    std::vector<int> out;
    if (auto& open = leader->in_sync().outstanding())
      for (auto& member : open->isr)
        out.push_back(member.node.value());
    return out;
  }
  // The controller records the proposed set, and elects nobody.
  void record() {
    partition.state.isr.clear();
    for (int node : proposed())
      partition.state.isr.push_back(node_id{node});
    set_in_sync(partition.state.isr);
    note(leader->proposal_answered(std::nullopt, now));
  }
};

} // namespace

TEST_CASE_METHOD(cut_fixture, "replication: an unreachable follower leaves the set, and counts until it has",
                 "[protocol][replication]") {
  join_all();
  cut({2});
  CHECK(proposed() == std::vector{1, 3});
  SECTION("the open proposal commits nothing without it") {
    auto waiting = produce(plain_batch());
    commit_all();
    report(3, 1);
    CHECK_FALSE(answered(waiting));
    record();
    CHECK(answer_of(waiting).base == offset{0});
  }
  SECTION("it lacks nothing, and still returns only with its link") {
    record();
    pass(60'000);
    CHECK(proposed().empty());
    cut({});
    CHECK(proposed() == std::vector{1, 2, 3});
  }
}

TEST_CASE_METHOD(cut_fixture, "replication: a leader that reaches too few replicas proposes a successor",
                 "[protocol][replication]") {
  join_all();
  SECTION("it reaches no member, and leaves the set") {
    cut({2, 3});
    CHECK(proposed() == std::vector{2, 3});
    CHECK(leader->hands_over_for_links());
  }
  SECTION("all are needed, so the one between the two leads") {
    partition.state.min_in_sync = 3;
    set_in_sync(partition.state.isr);
    cut({2});
    CHECK(proposed() == std::vector{3, 1, 2});
    for (int refusal = 0; refusal < 3; ++refusal)
      record(); // the controller elects nobody
    CHECK(proposed() == std::vector{1, 3});
  }
  SECTION("the successor is a member of the committed set") {
    cut({2});
    record();
    cut({2, 3});
    CHECK(proposed() == std::vector{3, 1});
  }
  SECTION("a member that has lost records leaves first") {
    produce(plain_batch());
    commit_all();
    report(2, 1);
    partition.lives[node_id{2}] = incarnation{22};
    set_in_sync(partition.state.isr);
    report(2, 0, 22);
    cut({2, 3});
    CHECK(proposed() == std::vector{1, 3});
    record();
    CHECK(proposed() == std::vector{3, 1});
  }
}

TEST_CASE_METHOD(cut_fixture, "replication: a leader keeps its partition when a successor would not help",
                 "[protocol][replication]") {
  SECTION("the third replica is dead") {
    partition.lives.erase(node_id{3});
    set_in_sync({node_id{1}, node_id{2}});
    cut({2, 3});
  }
  SECTION("the third replica can be reached, and is about to join") {
    set_in_sync({node_id{1}, node_id{2}});
    cut({2});
  }
  SECTION("the leadership has come back during this cut") { cut({2, 3}, false, false); }
  CHECK(proposed() == std::vector{1});
  CHECK_FALSE(leader->hands_over());
}

TEST_CASE_METHOD(cut_fixture,
                 "replication: a leader that is cut off answers at once, and serves what is committed",
                 "[protocol][replication]") {
  join_all();
  produce(batch_of(7, 0, 0));
  commit_all();
  report(2, 1);
  report(3, 1);
  auto appended = produce(batch_of(7, 0, 1));
  commit_all();
  auto at_the_end = fetch(1, 1, 60'000);
  cut({2, 3}, true);
  CHECK(proposals.empty());
  CHECK(error_of(appended) == ec::unknown_result);
  CHECK_FALSE(parked(at_the_end));
  CHECK(answer_of(produce(batch_of(7, 0, 0))).duplicate);
  CHECK(error_of(produce(batch_of(7, 0, 1))) == ec::not_leader);
  CHECK(error_of(produce(batch_of(7, 0, 2))) == ec::not_leader);
  CHECK(error_of(produce(plain_batch(), acks::leader)) == ec::not_leader);
  CHECK(leader->log_end() == offset{2});
  CHECK(reads.at(fetch(0)).limit == offset{1});
  note(leader->await_offsets(900, now + 10s, now));
  pass(250);
  CHECK(offset_answers.at(900).error().code == ec::leader_not_available);

  cut({});                                                       // nobody was elected meanwhile
  CHECK(error_of(produce(batch_of(7, 0, 3))) == ec::not_leader); // no gap in the sequence: it is sent again
  auto again = produce(batch_of(7, 0, 2));
  commit_all();
  report(2, 3);
  report(3, 3);
  CHECK(answer_of(again).base == offset{2});
}

TEST_CASE_METHOD(cut_fixture, "replication: without a controller a leader goes on while its members keep up",
                 "[protocol][replication]") {
  join_all();
  cut({4}, true);
  pass(60'000);
  auto first = produce(plain_batch());
  note(leader->committed(offset{1}, now));
  report(2, 1);
  report(3, 1);
  CHECK(answer_of(first).base == offset{0});
  auto second = produce(plain_batch()); // the members follow another leader by now
  note(leader->committed(offset{2}, now));
  REQUIRE(leader->next_deadline() == now + 1s);
  pass(1000);
  CHECK(error_of(second) == ec::unknown_result);
  CHECK(error_of(produce(plain_batch())) == ec::not_leader);
}

TEST_CASE_METHOD(cut_fixture,
                 "replication: a leader that is presumed fenced goes on only if nobody can replace it",
                 "[protocol][replication]") {
  join_all();
  note(leader->links_changed({{node_id{4}}, true, true}, true, now));
  CHECK(error_of(produce(plain_batch())) == ec::not_leader);
  partition.state.min_in_sync = 1;
  set_in_sync({node_id{1}});
  record(); // neither follower lacks anything
  CHECK(leader->cut_off());
  partition.lives = {{node_id{1}, incarnation{11}}};
  set_in_sync({node_id{1}});
  CHECK_FALSE(leader->cut_off());
}

TEST_CASE_METHOD(cut_fixture, "replication: a leader that is cut off does not report a gap in the sequences",
                 "[protocol][replication]") {
  join_all();
  produce(batch_of(7, 0, 0));
  note(leader->links_changed({{node_id{4}}, true, true}, true, now));
  CHECK(error_of(produce(batch_of(7, 0, 5))) == ec::not_leader);

  cut({});
  REQUIRE_FALSE(leader->cut_off());
  CHECK(error_of(produce(batch_of(7, 0, 5))) == ec::not_leader);
  const auto round = std::get<peer::replica_confirm>(told.back().what).round;
  confirm(2, round);
  confirm(3, round);
  CHECK(error_of(produce(batch_of(7, 0, 5))) == ec::out_of_order_sequence);
}

TEST_CASE_METHOD(cut_fixture, "replication: a leader that is cut off takes no refused batch for given up",
                 "[protocol][replication]") {
  join_all();
  produce(batch_of(7, 0, 0));
  note(leader->links_changed({{node_id{4}}, true, true}, true, now));
  CHECK(error_of(produce(batch_of(7, 0, 1))) == ec::not_leader);
  // The producer has stored that batch at a later leader.
  for (int i = 0; i < 2 * refused_sequences::followers_max; ++i)
    CHECK(error_of(produce(batch_of(7, 0, 5))) == ec::not_leader);
}

// -- full disks ---

TEST_CASE_METHOD(replicated_fixture, "replication: a full follower is admitted only if the set needs it",
                 "[replication]") {
  partition.full = {node_id{3}};
  partition.state.isr = {node_id{1}, node_id{2}};
  partition.state.min_in_sync = GENERATE(2, 3);
  begin(0);
  ask(3, 0, -1);
  report(3, 0);
  CHECK(proposals.empty() == (partition.state.min_in_sync == 2));
}

TEST_CASE_METHOD(replicated_fixture,
                 "replication: full followers stop new records, and may finish the uncommitted ones",
                 "[replication]") {
  const auto waiting = produce(plain_batch());
  commit_all();
  partition.full = {node_id{2}};
  note(leader->learn(partition, now));
  ask(2, 0, -1);
  CHECK_FALSE(follower_reads.back().may_use_reserve); // two replicas have space
  note(leader->follower_read(node_id{2}, sent_batches{offset{1}, 100}, now));

  partition.full = {node_id{2}, node_id{3}};
  note(leader->learn(partition, now));
  CHECK(error_of(produce(plain_batch(), acks::leader)) == ec::disk_full);
  for (const int node : {2, 3}) {
    ask(node, 0, -1);
    CHECK(follower_reads.back().may_use_reserve);
    report(node, 1);
  }
  CHECK(answer_of(waiting).base == offset{0});

  partition.full = {node_id{3}};
  note(leader->learn(partition, now));
  CHECK(appends.contains(produce(plain_batch())));
}
