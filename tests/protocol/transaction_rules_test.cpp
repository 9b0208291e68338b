// The rules that simulations seldom or never reach: narrow races, limits, expiry, exhausted epochs, and lost state.
#include "protocol/partition/compaction.hpp"
#include "protocol/transaction/participant.hpp"
#include "protocol/transaction/transaction_coordinator.hpp"
#include "tests/protocol/partition_fixture.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::protocol;
using namespace std::chrono_literals;

namespace {

const partition_key first_participant{topic_id{}, partition_id{0}},
    second_participant{topic_id{}, partition_id{1}};

struct coordinator_fixture {
  transaction_coordinator_start start{partition_id{3}, 8, leader_epoch{0}, {}, 0};
  transaction_context at{instant{}, timestamp{1'000'000}, metadata_index{0},
                         [this](const topic_id&) { return has_topic; }};
  bool has_topic = true;
  std::map<std::vector<uint8_t>, transaction_log_record> stored;
  std::optional<transaction_coordinator> coordinator;
  std::map<request_id, result<transaction_answer>> replies;
  std::vector<peer::transaction_message> sent;
  request_id last_request = 0;
  int64_t next_block = 0;

  coordinator_fixture() { load(); }

  void load() {
    std::vector<transaction_log_record> records;
    for (const auto& [key, record] : stored)
      records.push_back(record);
    coordinator.emplace(start, records, at);
  }
  void collect() {
    for (auto& each : coordinator->take_output())
      if (auto* reply = std::get_if<transaction_coordinator::reply>(&each))
        replies.emplace(reply->id, reply->answer);
      else
        sent.push_back(std::get<peer::transaction_message>(each));
  }
  void commit() {
    if (coordinator->wants_producer_ids())
      coordinator->add_producer_ids(producer_id{std::exchange(next_block, next_block + 100)}, 100, at);
    if (const auto batch = coordinator->log().next_batch(1U << 20); !batch.empty()) {
      for (const auto& [key, value] : batch)
        if (value)
          stored.insert_or_assign(key, decode_transaction_record(key, byte_view{*value}).value());
        else
          stored.erase(key);
      coordinator->log().committed();
    }
    collect();
  }
  request_id begin(transaction_request request, uint64_t connection = 1) {
    coordinator->handle(++last_request, std::move(request), connection, at);
    collect();
    return last_request;
  }
  result<transaction_answer> ask(transaction_request request, uint64_t connection = 1) {
    const auto id = begin(std::move(request), connection);
    commit();
    return replies.at(id);
  }
  producer_identity init(const std::string& id = "app") {
    return ask(init_transactions{id, 60'000}).value().producer;
  }
  void hear(const producer_identity& about, peer::transaction_message::content what,
            const partition_key& from = first_participant) {
    coordinator->receive({from, about.producer, std::move(what)}, at);
    commit();
  }
  void write(const producer_identity& as, const partition_key& to = first_participant) {
    hear(as, peer::grant_request{as.epoch, true, 1, metadata_index{0}}, to);
  }
  void pass(duration time) {
    at.now += time;
    at.wall += time / 1ms;
    coordinator->tick(at);
    coordinator->expire_ids(at);
    commit();
  }
  std::string state() { return ask(describe_transaction{"app"}).value().listed.at(0).state; }
  [[nodiscard]] transaction_marker last_marker() const {
    return std::get<peer::write_markers>(sent.back().what).owed.back();
  }
};

// A leader alone, and producer 7.
struct participant_fixture {
  partition_leader leader{leader_start{first_participant, leader_epoch{0}, offset{0}, offset{0}, {}, {}}};
  request_id last_request = 0;

  template <class Effect>
  static auto count(const effects& out) {
    return std::ranges::count_if(out, [](const auto& each) { return std::holds_alternative<Effect>(each); });
  }
  static transaction_marker marker(int64_t number) {
    return {producer_id{7}, producer_epoch{static_cast<int16_t>(number)}, number, true};
  }
  effects write(int16_t epoch) {
    auto facts = batch_of(7, epoch, 0);
    facts.header.attributes = batch_header::transactional_bit;
    return leader.produce({++last_request, facts, acks::all, instant{} + 30s, std::nullopt, false, true},
                          instant{}, timestamp{1'000'000});
  }
  effects hear(peer::transaction_message::content what) {
    return leader.receive(
        {first_participant, producer_id{7}, std::move(what), leader_epoch{0}, leader_epoch{0}}, instant{},
        timestamp{1'000'000});
  }
  effects grant(int64_t number, std::vector<transaction_marker> owed = {}) {
    return hear(peer::grant_answer{last_request, ec::none, number, std::move(owed)});
  }
};

} // namespace

TEST_CASE_METHOD(coordinator_fixture, "transaction rules: answers, refusals and markers wait for the log",
                 "[protocol][transactions]") {
  const auto self = init();
  CHECK(self.producer.value() % 8 == 3);
  CHECK(self.epoch == producer_epoch{0});
  write(self);
  sent.clear();
  const auto ending = begin(end_transaction{"app", self, true, true});
  const auto unknown = begin(end_transaction{"other", self, true, true});
  CHECK((sent.empty() && !replies.contains(ending) && !replies.contains(unknown)));
  commit();
  CHECK(last_marker() == transaction_marker{self.producer, producer_epoch{1}, 2, true});
  CHECK(replies.at(ending).ok());
  CHECK(replies.at(unknown).error().code == ec::unknown_producer);
}

TEST_CASE_METHOD(coordinator_fixture, "transaction rules: a registered participant costs no record",
                 "[protocol][transactions]") {
  auto self = init();
  write(self);
  self = ask(end_transaction{"app", self, true, true}).value().producer;
  const auto decided = coordinator->log().decided();
  write(self);
  CHECK(coordinator->log().decided() == decided);
  CHECK(std::get<peer::grant_answer>(sent.back().what).owed.size() == 1);
}

TEST_CASE_METHOD(coordinator_fixture, "transaction rules: after a timeout the producer aborts and goes on",
                 "[protocol][transactions]") {
  const auto self = init();
  write(self);
  pass(55s);
  load();
  pass(9s);
  CHECK(state() == "Ongoing");
  pass(1s);
  CHECK_FALSE(last_marker().commit);
  CHECK(ask(end_transaction{"app", self, true, true}).error().code == ec::producer_fenced);
  CHECK(ask(end_transaction{"app", self, false, true}).value().producer.epoch == self.epoch + 1);
}

TEST_CASE_METHOD(coordinator_fixture, "transaction rules: a zombie never learns its successor's epoch",
                 "[protocol][transactions]") {
  const auto zombie = init();
  init();
  CHECK(ask(init_transactions{"app", 60'000, zombie}).error().code == ec::producer_fenced);
  CHECK(ask(end_transaction{"app", zombie, false, true}).error().code == ec::producer_fenced);
}

TEST_CASE_METHOD(coordinator_fixture,
                 "transaction rules: a delayed EndTxn of an older connection is not judged",
                 "[protocol][transactions]") {
  const auto self = init();
  REQUIRE(ask(add_participants{"app", self, {first_participant}}, 2).ok());
  CHECK(ask(end_transaction{"app", self, false, false}, 1).error().code == ec::disconnected);
  start.next_connection = 3;
  load();
  CHECK(ask(end_transaction{"app", self, false, false}, 2).error().code == ec::disconnected);
  CHECK(ask(end_transaction{"app", self, true, false}, 3).ok());
}

TEST_CASE_METHOD(coordinator_fixture, "transaction rules: the last epoch is followed by a new producer id",
                 "[protocol][transactions]") {
  auto self = init();
  while (self.epoch < producer_epoch{32'766})
    self = ask(end_transaction{"app", self, false, true}).value().producer;
  write(self);
  const auto next = ask(end_transaction{"app", self, true, true}).value().producer;
  CHECK((next.producer != self.producer && next.epoch == producer_epoch{0}));
  CHECK(last_marker().producer == self.producer);
  load();
  CHECK(ask(end_transaction{"app", self, true, true}).value().producer == next);
}

TEST_CASE_METHOD(coordinator_fixture, "transaction rules: an offline participant holds up no other",
                 "[protocol][transactions]") {
  auto self = init();
  write(self, second_participant);
  for (int decision = 0; decision < 3; ++decision) {
    write(self);
    self = ask(end_transaction{"app", self, true, true}).value().producer;
  }
  CHECK(state() == "PrepareCommit");
  const auto waiting = begin(init_transactions{"app", 60'000});
  pass(5s);
  CHECK(replies.at(waiting).error().code == ec::overloaded);
  has_topic = false;
  pass(1s);
  CHECK(state() == "Empty");
}

TEST_CASE_METHOD(coordinator_fixture, "transaction rules: ids are bounded, and idle ones expire",
                 "[protocol][transactions]") {
  start.settings.ids_max = 100;
  load();
  size_t refused = 0;
  for (int i = 0; i < 1000; ++i)
    refused += ask(init_transactions{std::to_string(i), 60'000}).ok() ? 0 : 1;
  CHECK(refused == 900);
  pass(100h);
  init("0");
  pass(100h);
  CHECK(stored.size() == 1);
  CHECK(init().epoch == producer_epoch{0});
}

TEST_CASE_METHOD(coordinator_fixture,
                 "transaction rules: a recorded loss aborts, and replaces the producer id",
                 "[protocol][transactions]") {
  const auto self = init();
  write(self);
  coordinator->handle_losses(77, at);
  commit();
  CHECK_FALSE(last_marker().commit);
  hear(self, peer::markers_committed{last_marker().number});
  CHECK(init().producer != self.producer);
}

TEST_CASE_METHOD(coordinator_fixture,
                 "transaction rules: a participant aborts only the unknown transaction that it asked about",
                 "[protocol][transactions]") {
  const producer_identity lost{producer_id{11}, producer_epoch{4}};
  transaction_table table;
  table.add_batch(lost.producer, lost.epoch, offset{20}, at.wall);
  participant leader{first_participant, leader_epoch{2}};
  leader.watch(table, at.now);
  (void)leader.tick(table, at.now + 5s);
  coordinator->receive(leader.take_messages().at(0), at);
  commit();
  const auto unknown = sent.at(0);
  CHECK(leader.receive(unknown, table, at.now).markers
        == std::vector<transaction_marker>{{lost.producer, lost.epoch, 0, false}});
  CHECK(participant{first_participant, leader_epoch{3}}.receive(unknown, table, at.now).markers.empty());
  table.add_marker({lost.producer, lost.epoch, 1, true}, offset{21}, at.wall);
  table.add_batch(lost.producer, lost.epoch, offset{22}, at.wall);
  CHECK(leader.receive(unknown, table, at.now).markers.empty());
}

TEST_CASE_METHOD(coordinator_fixture,
                 "transaction rules: adding a participant waits for its markers, which come in order",
                 "[protocol][transactions]") {
  auto self = init();
  for (const bool commits : {true, false}) {
    write(self);
    self = ask(end_transaction{"app", self, commits, true}).value().producer;
  }
  const auto owed = std::get<peer::write_markers>(sent.back().what).owed;
  REQUIRE(owed.size() == 2);
  CHECK((owed[0].commit && owed[0].number < owed[1].number));
  CHECK(ask(add_participants{"app", self, {second_participant}}).ok());
  const auto adding = begin(add_participants{"app", self, {first_participant}});
  hear(self, peer::markers_committed{owed[0].number});
  CHECK_FALSE(replies.contains(adding));
  hear(self, peer::markers_committed{owed[1].number});
  CHECK(replies.at(adding).ok());
}

TEST_CASE_METHOD(participant_fixture, "transaction rules: a marker counts when it is committed",
                 "[protocol][transactions]") {
  CHECK(count<append_batch>(write(0)) == 0);
  CHECK(count<append_batch>(grant(1)) == 1);
  (void)leader.committed(offset{1});
  for (const auto written : {1, 0}) {
    const auto out = hear(peer::write_markers{{marker(1)}});
    CHECK(count<append_marker>(out) == written);
    CHECK(count<peer::transaction_message>(out) == 0);
    CHECK(leader.last_stable() == offset{0});
  }
  CHECK(count<peer::transaction_message>(leader.committed(offset{2})) == 1);
  CHECK(leader.last_stable() == offset{2});
}

TEST_CASE_METHOD(participant_fixture,
                 "transaction rules: a grant brings owed markers, and a stale one is ignored",
                 "[protocol][transactions]") {
  (void)write(0);
  (void)grant(1);
  (void)write(1);
  const auto out = grant(2, {marker(1)});
  CHECK(read_marker(std::get<append_marker>(out.at(0)).batch) == marker(1));
  CHECK(std::get<append_batch>(out.at(1)).base == offset{2});
  (void)hear(peer::write_markers{{marker(2)}});
  (void)write(2);
  CHECK(count<append_batch>(grant(2)) == 0);
  CHECK(count<append_batch>(grant(3)) == 1);
}

TEST_CASE("transaction rules: a marker is compacted when it is old, superseded, and compacted past by all",
          "[protocol][transactions]") {
  auto is_removed = [](int64_t now, int64_t cleaned_by_all, size_t which) {
    producer_table producers;
    std::vector<std::vector<uint8_t>> batches;
    for (const int64_t at : {0, 1}) {
      auto& batch = batches.emplace_back(
          make_marker_batch(participant_fixture::marker(at + 1), leader_epoch{0}, timestamp{1000}));
      stamp_batch(batch.data(), offset{at}, leader_epoch{0});
      producers.apply(parse_batch_header(batch).value(), timestamp{1000}, read_marker(batch));
    }
    compaction_round round{offset{0}, offset{2}, timestamp{now}, {1000, 100, offset{cleaned_by_all}},
                           producers, {1, 2}};
    for (const auto& batch : batches)
      round.read(batch).value();
    return round.clean(parse_batch_header(batches[which]).value(), batches[which]).value().what
           == batch_rest::part::nothing;
  };
  CHECK(is_removed(1101, 2, 0));
  CHECK_FALSE(is_removed(1100, 2, 0));
  CHECK_FALSE(is_removed(1101, 0, 0));
  CHECK_FALSE(is_removed(1101, 2, 1));
}

// -- the cut of a backup ---

TEST_CASE_METHOD(coordinator_fixture,
                 "transaction rules: a pause waits for markers, and holds commits but no aborts",
                 "[protocol][transactions]") {
  auto first = init();
  const auto second = init("second"), third = init("third");
  for (const auto& self : {first, second, third})
    write(self);
  first = ask(end_transaction{"app", first, true, true}).value().producer;
  const auto owed = last_marker().number;
  const auto pausing = begin(pause_commits{2s});
  const auto committing = begin(end_transaction{"second", second, true, true});
  CHECK(ask(end_transaction{"third", third, false, true}).ok());
  CHECK_FALSE(replies.contains(pausing));
  hear(first, peer::markers_committed{owed});
  const auto pause = replies.at(pausing).value().pause;
  CHECK_FALSE(replies.contains(committing));

  const auto resuming = begin(resume_commits{pause});
  CHECK_FALSE(replies.contains(resuming)); // a deposed coordinator commits nothing
  commit();
  CHECK((replies.at(resuming).ok() && replies.at(committing).ok()));
  CHECK(ask(resume_commits{pause}).error().code == ec::not_found);
}

TEST_CASE_METHOD(coordinator_fixture, "transaction rules: a pause that has not lasted cannot be resumed",
                 "[protocol][transactions]") {
  const auto self = ask(init_transactions{"app", 1000}).value().producer;
  write(self);
  auto pause = ask(pause_commits{2s}).value().pause;
  SECTION("its lease is over, and the commit that waited has not timed out") {
    const auto committing = begin(end_transaction{"app", self, true, true});
    pass(1500ms);
    pass(500ms);
    CHECK(replies.at(committing).ok());
  }
  SECTION("the state was loaded again") { load(); }
  SECTION("it is of another epoch") { pause.epoch = leader_epoch{1}; }
  CHECK(ask(resume_commits{pause}).error().code == ec::not_found);
}

TEST_CASE_METHOD(coordinator_fixture,
                 "transaction rules: a pause gives up on a missing marker after a second",
                 "[protocol][transactions]") {
  CHECK(ask(pause_commits{9s}).error().code == ec::invalid_argument);
  auto self = init();
  write(self);
  self = ask(end_transaction{"app", self, true, true}).value().producer;
  const auto owed = last_marker().number;
  write(self);
  CHECK(ask(pause_commits{0s}).ok());
  const auto pausing = begin(pause_commits{8s});
  const auto committing = begin(end_transaction{"app", self, true, true});
  pass(1s);
  CHECK(replies.at(pausing).error().message
        == "a partition lacks the commit marker of transactional id 'app'");
  CHECK(replies.at(committing).ok());
  for (const auto lease : {0s, 8s})
    CHECK(ask(pause_commits{lease}).error().code == ec::not_found);
  hear(self, peer::markers_committed{owed});
  CHECK(ask(pause_commits{0s}).ok());
}

TEST_CASE_METHOD(participant_fixture,
                 "transaction rules: a cut names a transaction until its marker is committed",
                 "[protocol][transactions]") {
  write(0);
  grant(1);
  CHECK(leader.cut().open.empty());
  leader.committed(offset{1});
  const std::vector<aborted_range> open{{producer_id{7}, offset{0}, offset{1}}};
  CHECK(leader.cut().open == open);
  hear(peer::write_markers{{marker(1)}});
  CHECK(leader.cut().open == open);
  leader.committed(offset{2});
  CHECK((leader.cut().open.empty() && leader.cut().end == offset{2}));
}

TEST_CASE_METHOD(participant_fixture,
                 "transaction rules: during a hold nothing more may be compacted or deleted",
                 "[protocol][transactions]") {
  write(0);
  grant(1);
  hear(peer::write_markers{{marker(1)}});
  leader.committed(offset{2});
  leader.compacted(offset{2});
  leader.remove_before(offset{1}, instant{});
  CHECK((leader.compactable_end() == offset{2} && leader.cleaned_by_all() == offset{2}));
  leader_settings held;
  held.config.held_for_backup = true;
  leader.apply(held);
  CHECK((leader.compactable_end() == offset{0} && leader.cleaned_by_all() == offset{0}));
  CHECK((leader.may_delete_before(offset{1}) && !leader.may_delete_before(offset{2})));
  CHECK(leader.cut().start == offset{1});
}
