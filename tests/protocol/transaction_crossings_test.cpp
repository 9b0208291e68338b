// Transactions where they meet reused sequences, older disks, full disks and other users.
#include "protocol/transaction/transaction_coordinator.hpp"
#include "tests/protocol/partition_fixture.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::protocol;
using namespace std::chrono_literals;

namespace {

// A leader alone and a coordinator, whose logs commit at once.
struct transaction_pair {
  const partition_key key{topic_id{}, partition_id{0}};
  const peer::write_origin owner{"User:owner", "10.0.0.1"}, stranger{"User:stranger", "10.0.0.2"};
  transaction_context at{
      instant{}, timestamp{1'000'000}, metadata_index{0}, [](const topic_id&) { return true; },
      [this](const peer::write_origin& origin, const std::string&) { return origin == owner; }};
  std::map<std::vector<uint8_t>, transaction_log_record> stored;
  std::optional<transaction_coordinator> coordinator;
  std::optional<partition_leader> leader;
  std::map<request_id, result<transaction_answer>> replies;
  std::map<request_id, result<produced>> answers;
  request_id last_request = 0;
  int64_t next_block = 0;
  producer_identity self;

  transaction_pair() {
    leader.emplace(leader_start{key, leader_epoch{0}, offset{0}, offset{0}, {}, {}});
    load();
    init();
  }

  void load() {
    std::vector<transaction_log_record> records;
    for (const auto& [name, record] : stored)
      records.push_back(record);
    coordinator.emplace(transaction_coordinator_start{}, records, at);
  }
  void settle(effects out = {}) {
    for (int round = 0; round < 20; ++round) {
      std::ranges::move(leader->committed(leader->log_end()), std::back_inserter(out));
      for (auto& each : std::exchange(out, {})) {
        if (auto* answer = std::get_if<answer_produce>(&each)) answers.emplace(answer->id, answer->outcome);
        if (auto* message = std::get_if<peer::transaction_message>(&each)) coordinator->receive(*message, at);
      }
      commit_coordinator();
      for (auto& each : coordinator->take_output())
        if (auto* reply = std::get_if<transaction_coordinator::reply>(&each))
          replies.emplace(reply->id, reply->answer);
        else
          std::ranges::move(leader->receive(std::get<peer::transaction_message>(each), at.now, at.wall),
                            std::back_inserter(out));
    }
  }
  void commit_coordinator() {
    if (coordinator->wants_producer_ids())
      coordinator->add_producer_ids(producer_id{std::exchange(next_block, next_block + 100)}, 100, at);
    const auto batch = coordinator->log().next_batch(1U << 20);
    for (const auto& [name, value] : batch)
      if (value) stored.insert_or_assign(name, decode_transaction_record(name, byte_view{*value}).value());
    if (!batch.empty()) coordinator->log().committed();
  }
  transaction_answer ask(transaction_request request) {
    coordinator->handle(++last_request, std::move(request), 1, at);
    settle();
    return replies.at(last_request).value();
  }
  void init() { self = ask(init_transactions{"app", 60'000}).producer; }
  void add() { ask(add_participants{"app", self, {key}}); }
  void end(bool commit, bool version_2) {
    self = ask(end_transaction{"app", self, commit, version_2}).producer;
  }
  std::string state() { return ask(describe_transaction{"app"}).listed.at(0).state; }

  produce_input batch(int32_t sequence, uint32_t crc = 1, int32_t count = 1) {
    auto facts = batch_of(self.producer.value(), self.epoch.value(), sequence, count);
    facts.header.attributes = batch_header::transactional_bit;
    facts.header.crc = crc;
    return {++last_request, facts, acks::all, at.now + 30s};
  }
  produce_input adding(int32_t sequence, peer::write_origin origin = {}) {
    auto input = batch(sequence);
    input.adds_partition = true;
    input.origin = std::move(origin);
    return input;
  }
  ec write(const produce_input& input) {
    settle(leader->produce(input, at.now, at.wall));
    return answers.at(input.id).ok() ? ec::none : answers.at(input.id).error().code;
  }
};

} // namespace

TEST_CASE_METHOD(transaction_pair, "transactions: a batch with the sequences of an aborted one is refused",
                 "[protocol][transactions]") {
  add();
  REQUIRE(write(batch(0, 1, 2)) == ec::none);
  end(false, false);
  add();
  const auto log_end = leader->log_end();
  CHECK(write(batch(0, 2, 2)) == ec::invalid_transaction_state);
  CHECK(write(batch(0, 1, 2))
        == ec::invalid_transaction_state); // the application sends the same records again
  CHECK(write(batch(0, 2, 3)) == ec::invalid_transaction_state);
  CHECK(leader->log_end() == log_end);
  CHECK(write(batch(2)) == ec::none);
}

TEST_CASE_METHOD(transaction_pair, "transactions: a retry with new timestamps is a duplicate",
                 "[protocol][transactions]") {
  leader_settings settings;
  const bool appends_time = GENERATE(false, true);
  if (appends_time) settings.config.message_timestamp_type = timestamp_type::log_append_time;
  leader->apply(settings);
  const auto size = GENERATE(as<size_t>{}, 1, 1000, 70'000);
  auto encode = [&](char content, timestamp time) {
    batch_builder builder;
    builder.add({time, std::nullopt, as_bytes(std::string(size, content)), {}});
    return builder.finish({self.producer, self.epoch, 0, true});
  };
  auto send = [&](char content, timestamp time) {
    auto input = batch(0);
    input.facts.header = parse_batch_header(encode(content, time)).value();
    input.facts.min_timestamp = input.facts.max_timestamp = time;
    return write(input);
  };
  add();
  REQUIRE(send('a', at.wall - 300) == ec::none);
  CHECK(send('b', at.wall - 300) == ec::invalid_transaction_state);
  REQUIRE(send('a', at.wall - 7) == ec::none);
  CHECK(answers.at(last_request)->duplicate);

  // A follower learns the same fingerprint from the stored bytes.
  auto stored_batch = encode('a', at.wall - 300);
  if (appends_time) stamp_append_time(stored_batch, at.wall);
  producer_table follower;
  follower.apply(parse_batch_header(stored_batch).value(), at.wall);
  CHECK(follower.find(self.producer)->newest().fingerprint
        == leader->producers().find(self.producer)->newest().fingerprint);
}

TEST_CASE_METHOD(transaction_pair, "transactions: a delayed batch does not pass for the one that replaces it",
                 "[protocol][transactions]") {
  leader_settings settings;
  settings.config.message_timestamp_type =
      GENERATE(timestamp_type::create_time, timestamp_type::log_append_time);
  leader->apply(settings);
  add();
  end(false, false);
  add();
  REQUIRE(write(batch(0, 1)) == ec::none);
  CHECK(write(batch(0, 2)) == ec::invalid_transaction_state);
  CHECK(write(batch(0, 1)) == ec::none);
  CHECK(answers.at(last_request)->duplicate);
  CHECK(producer_table::decode(leader->producers().encode()).value() == leader->producers());
}

TEST_CASE_METHOD(transaction_pair,
                 "transactions: a batch of an older connection does not join the transaction",
                 "[protocol][transactions]") {
  auto over = [this](uint64_t connection, int32_t sequence) {
    auto input = batch(sequence);
    input.connection = connection;
    return write(input);
  };
  add();
  REQUIRE(over(5, 0) == ec::none);
  CHECK(over(4, 1) == ec::disconnected);
  CHECK(over(6, 1) == ec::none);
}

TEST_CASE_METHOD(transaction_pair,
                 "transactions: a coordinator from an older disk skips the partition's numbers",
                 "[protocol][transactions]") {
  const auto snapshot = stored;
  for (int32_t sequence = 0; sequence < 10; ++sequence) {
    add();
    REQUIRE(write(batch(sequence)) == ec::none);
    end(true, false);
  }
  stored = snapshot;
  load();
  init();
  add();
  REQUIRE(write(batch(0)) == ec::none);
  CHECK(leader->last_stable() < leader->log_end());
  end(true, false);
  CHECK(leader->last_stable() == leader->log_end());
}

TEST_CASE_METHOD(transaction_pair,
                 "transactions: a coordinator from an older disk skips the partition's epochs",
                 "[protocol][transactions]") {
  const auto snapshot = stored;
  for (int i = 0; i < 10; ++i) {
    REQUIRE(write(adding(0)) == ec::none);
    end(true, true);
  }
  stored = snapshot;
  load();
  init();
  const auto first = self.producer;
  CHECK(write(adding(0)) == ec::invalid_producer_epoch);
  end(false, true);
  for (int i = 0; i < 2; ++i) {
    REQUIRE(write(adding(0)) == ec::none);
    end(true, true);
    CHECK(leader->last_stable() == leader->log_end());
  }
  CHECK(self.producer != first);
}

TEST_CASE_METHOD(transaction_pair, "transactions: a zombie's write does not disturb its successor",
                 "[protocol][transactions]") {
  const auto zombie = adding(0);
  init();
  REQUIRE(write(adding(0)) == ec::none);
  CHECK(write(zombie) == ec::invalid_producer_epoch);
  CHECK(state() == "Ongoing");
}

TEST_CASE_METHOD(transaction_pair,
                 "transactions: a user without the right to the id neither begins nor joins",
                 "[protocol][transactions]") {
  CHECK(write(adding(0, stranger)) == ec::transactional_id_denied);
  CHECK(state() == "Empty");
  const auto forged = adding(0, stranger), genuine = adding(0, owner);
  auto out = leader->produce(forged, at.now, at.wall);
  std::ranges::move(leader->produce(genuine, at.now, at.wall), std::back_inserter(out));
  settle(std::move(out));
  CHECK(answers.at(forged.id).error().code == ec::transactional_id_denied);
  CHECK(answers.at(genuine.id).ok());
  CHECK(write(adding(1, stranger)) == ec::transactional_id_denied);
  CHECK(write(adding(1, owner)) == ec::none);
  CHECK(leader->log_end() == offset{2});
}

TEST_CASE_METHOD(transaction_pair, "transactions: the oldest finished producers make room for new ones",
                 "[protocol][transactions]") {
  leader_settings settings;
  settings.producers_max = 8;
  leader->apply(settings);
  for (int i = 0; i < 100; ++i) {
    const auto id = "app" + std::to_string(i);
    self = ask(init_transactions{id, 60'000}).producer;
    REQUIRE(write(adding(0)) == ec::none);
    ask(end_transaction{id, self, true, true});
    at.now += 20s;
    at.wall += 20'000;
  }
  CHECK(leader->transactions().entries().size() <= 10);
  CHECK(leader->transactions().find(self.producer) != nullptr);
}

TEST_CASE("transactions: a recent marker is kept beyond the limit", "[protocol][transactions]") {
  transaction_table table;
  for (int64_t i = 0; i < 10; ++i)
    table.add_marker({producer_id{i}, producer_epoch{0}, 1, true}, offset{i},
                     timestamp{100'000 + i * 10'000});
  table.expire(table.expiry_cutoff(timestamp{200'000}, 1'000'000, 2));
  CHECK(table.entries().size() == 6);
}

TEST_CASE_METHOD(transaction_pair,
                 "transactions: after a full disk has refused a marker, it gets a commit of its own",
                 "[protocol][transactions]") {
  REQUIRE(write(adding(0)) == ec::none);
  const auto before = leader->producers();
  const peer::transaction_message ending{key, self.producer,
                                         peer::write_markers{{{self.producer, self.epoch + 1, 99, true}}}};
  (void)leader->receive(ending, at.now, at.wall);
  (void)leader->refused({ec::disk_full, "no space"}, offset{1}, before);
  CHECK(write({++last_request, plain_batch(), acks::all, at.now + 30s}) == ec::disk_full);
  settle(leader->receive(ending, at.now, at.wall));
  CHECK(leader->last_stable() == offset{2});
  at.now += 2s;
  CHECK(write({++last_request, plain_batch(), acks::all, at.now + 30s}) == ec::none);
}

TEST_CASE_METHOD(transaction_pair,
                 "transactions: a plain batch with the producer's id does not pass for its transactional one",
                 "[protocol][transactions]") {
  auto forged = adding(0);
  forged.facts.header.attributes = 0;
  REQUIRE(write(forged) == ec::none);
  CHECK(write(adding(0, owner)) == ec::invalid_transaction_state);
}

TEST_CASE_METHOD(transaction_pair, "owners: a claim ends a stranger's open transaction, and not the owner's",
                 "[protocol][transactions]") {
  self = ask(init_transactions{"connect.shop.0", 60'000}).producer;
  REQUIRE(write(adding(0)) == ec::none);
  const auto give_to = [this](const std::string& name) {
    leader_settings settings;
    settings.config.note_ownership("orders", {name, false, true});
    leader->apply(settings);
  };
  give_to("source other");
  CHECK(write(adding(1)) == ec::topic_owned);
  CHECK_THAT(answers.at(last_request).error().message,
             Catch::Contains("source other") && Catch::Contains("pessoa topic owner orders --clear"));
  CHECK(write(adding(0)) == ec::none); // a repetition
  give_to("source shop");
  CHECK(write(adding(1)) == ec::none);
  produce_input plain{++last_request, plain_batch(1), acks::all, at.now + 30s};
  plain.dead_letters = GENERATE(false, true);
  CHECK(write(plain) == ec::topic_owned);
  CHECK(leader->log_end() == offset{2});
}
