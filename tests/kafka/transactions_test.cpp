#include "tests/kafka/kafka_fixture.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::kafka;
using namespace pessoa::kafka::test;

namespace {

constexpr int16_t old_produce = 11, adding_produce = 12;

// A producer with the transactional id "app", and the topic "t".
struct transaction_fixture {
  one_thread_node node;
  std::optional<node_peer> peer;
  producer_identity self;
  int32_t sequence = 0;

  transaction_fixture() {
    REQUIRE(node.start().ok());
    peer.emplace(node);
    peer->create("t");
    find_coordinator_request find;
    find.key = "app";
    for (const int8_t type : {int8_t{0}, int8_t{1}}) {
      find.key_type = type;
      REQUIRE(peer->ask(find, 3).error_code == 0);
    }
    peer.emplace(node); // a coordinator closes connections that are older than itself
    REQUIRE(init() == 0);
  }

  template <class Request>
  auto ask_and_wait(const Request& asked, int16_t version) {
    const auto pending = peer->begin(asked, version);
    node.settle();
    if (!pending->got) node.pass(std::chrono::milliseconds{1100});
    REQUIRE(pending->got.has_value());
    return wire_client::read<Request>(*pending->got, version);
  }

  template <class Request>
  [[nodiscard]] Request request() const {
    Request out;
    out.transactional_id = "app";
    out.producer_id = self.producer.value();
    out.producer_epoch = self.epoch.value();
    return out;
  }
  void become(int64_t producer, int16_t epoch) {
    self = {producer_id{producer}, producer_epoch{epoch}};
    sequence = 0;
  }
  int16_t init(int32_t timeout_ms = 60'000, const std::string& id = "app") {
    init_producer_id_request asked;
    asked.transactional_id = id;
    asked.transaction_timeout_ms = timeout_ms;
    const auto told = peer->ask(asked, 4);
    if (told.error_code == 0) become(told.producer_id, told.producer_epoch);
    return told.error_code;
  }
  std::vector<int16_t> add(std::vector<int32_t> partitions = {0}, int16_t version = 3) {
    auto asked = request<add_partitions_to_txn_request>();
    asked.topics.push_back({"t", std::move(partitions)});
    const auto told = peer->ask(asked, version);
    std::vector<int16_t> out;
    for (const auto& partition : told.topics.at(0).partitions)
      out.push_back(partition.error_code);
    return out;
  }
  int16_t write(int16_t version = adding_produce, int16_t acks = -1, bool transactional = true) {
    const batch_identity identity{self.producer, self.epoch, sequence, transactional};
    auto asked = node_peer::produce_of("t", batch_of(1, 16, compression::none, 1'700'000'000'000, identity));
    asked.transactional_id = "app";
    asked.acks = acks;
    const auto code = peer->ask(asked, version).topics.at(0).partitions.at(0).error_code;
    if (code == 0) ++sequence;
    return code;
  }
  int16_t end(bool commit, int16_t version = 5) {
    auto asked = request<end_txn_request>();
    asked.committed = commit;
    const auto told = peer->ask(asked, version);
    if (told.error_code == 0 && version == 5) become(told.producer_id, told.producer_epoch);
    return told.error_code;
  }
  int16_t send_offset(int64_t next, int16_t version) {
    auto asked = request<txn_offset_commit_request>();
    asked.group_id = "g";
    asked.topics.emplace_back().name = "t";
    asked.topics[0].partitions.emplace_back().committed_offset = next;
    return peer->ask(asked, version).topics.at(0).partitions.at(0).error_code;
  }
  std::pair<int16_t, int64_t> fetch_offset(bool stable) {
    offset_fetch_request asked;
    asked.group_id = "g";
    asked.require_stable = stable;
    asked.topics.emplace().push_back({"t", {0}});
    const auto told = ask_and_wait(asked, 7).topics.at(0).partitions.at(0);
    return {told.error_code, told.committed_offset};
  }
  fetch_response::topic::partition read_committed(int64_t from = 0) {
    auto asked = node_peer::fetch_of("t", from);
    asked.isolation_level = 1;
    asked.min_bytes = 1;
    asked.max_wait_ms = 100;
    return ask_and_wait(asked, 11).topics.at(0).partitions.at(0);
  }
};

} // namespace

TEST_CASE_METHOD(transaction_fixture,
                 "transactions: a committed fetch ends at the open transaction and lists aborted ones",
                 "[kafka]") {
  REQUIRE(write() == 0);
  CHECK(read_committed().records->empty());
  REQUIRE(end(false) == 0);
  REQUIRE(write() == 0);
  REQUIRE(end(true) == 0);
  REQUIRE(write() == 0);
  for (int life = 0; life < 2; ++life) {
    const auto told = read_committed();
    CHECK(std::pair{told.last_stable_offset, told.high_watermark} == std::pair<int64_t, int64_t>{4, 5});
    REQUIRE(told.aborted_transactions->size() == 1);
    CHECK(told.aborted_transactions->front().first_offset == 0);
    CHECK(read_committed(2).aborted_transactions->empty());
    peer.reset();
    REQUIRE(node.stop().ok());
    REQUIRE(node.start().ok());
    peer.emplace(node);
  }
  REQUIRE(end(true) == 0);
  CHECK(read_committed(4).last_stable_offset == 6);
}

TEST_CASE_METHOD(transaction_fixture, "transactions: the old protocol has to add its partitions", "[kafka]") {
  CHECK(write(10) == 48);
  CHECK(write(old_produce) == 120);
  CHECK(end(true, 4) == 48);
  CHECK(add({0, 7}) == std::vector<int16_t>{55, 3});
  REQUIRE(add() == std::vector<int16_t>{0});
  CHECK(write(old_produce, 1) == 21);
  REQUIRE(write(old_produce) == 0);
  CHECK(write(old_produce, -1, false) == 48);
  CHECK(end(true, 4) == 0);
  CHECK(end(true, 4) == 0);
  CHECK(end(false, 4) == 48);
  CHECK(read_committed().last_stable_offset == 2);
}

TEST_CASE_METHOD(transaction_fixture,
                 "transactions: a zombie is fenced with the number that its version knows", "[kafka]") {
  REQUIRE(write() == 0);
  const auto zombie = self;
  REQUIRE(init() == 0);
  CHECK(read_committed().aborted_transactions->size() == 1);
  self = zombie;
  CHECK(write() == 47);
  CHECK(add({0}, 1) == std::vector<int16_t>{47});
  CHECK(add({0}, 2) == std::vector<int16_t>{90});
  CHECK(end(true, 1) == 47);
  CHECK(end(false) == 90);
  CHECK(send_offset(1, 5) == 47);
  become(zombie.producer.value() + 8'000, 0);
  CHECK(end(true) == 49);
}

TEST_CASE_METHOD(transaction_fixture, "transactions: offsets are pending until their marker", "[kafka]") {
  using answer = std::pair<int16_t, int64_t>;
  CHECK(send_offset(5, 3) == 48);
  CHECK(send_offset(5, 4) == 120);
  REQUIRE(send_offset(5, 5) == 0);
  CHECK(fetch_offset(false) == answer{0, -1});
  CHECK(fetch_offset(true).first == 88);
  REQUIRE(end(true) == 0);
  CHECK(fetch_offset(true) == answer{0, 5});
  auto adding = request<add_offsets_to_txn_request>();
  adding.group_id = "g";
  REQUIRE(peer->ask(adding, 3).error_code == 0);
  REQUIRE(send_offset(9, 3) == 0);
  REQUIRE(end(false, 3) == 0);
  CHECK(fetch_offset(true) == answer{0, 5});
}

TEST_CASE_METHOD(transaction_fixture, "transactions: bad ids, timeouts and key types are refused",
                 "[kafka]") {
  CHECK(init(0) == 50);
  CHECK(init(3'600'001) == 50);
  CHECK(init(1000, "") == 42);
  CHECK(init(1000, std::string(1025, 'x')) == 42);
  find_coordinator_request find;
  find.key = "app";
  find.key_type = 2;
  CHECK(peer->ask(find, 3).error_code == 42);
}

TEST_CASE_METHOD(transaction_fixture, "transactions: tools see the open transaction from both sides",
                 "[kafka]") {
  REQUIRE(write() == 0);
  describe_transactions_request about_ids;
  about_ids.transactional_ids = {"app", "other"};
  const auto ids = peer->ask(about_ids, 0).transaction_states;
  CHECK(ids.at(0).transaction_state == "Ongoing");
  CHECK(ids.at(0).topics.at(0).name == "t");
  CHECK(ids.at(1).error_code == 105);
  describe_producers_request about_partition;
  about_partition.topics.push_back({"t", {0}});
  const auto producer = peer->ask(about_partition, 0).topics.at(0).partitions.at(0).active_producers.at(0);
  CHECK(producer.producer_id == self.producer.value());
  CHECK(producer.current_txn_start_offset == 0);
}

TEST_CASE_METHOD(transaction_fixture,
                 "transactions: the end of a committed read and DeleteRecords stop at the open transaction",
                 "[kafka]") {
  peer->produce("t", batch_of(3));
  REQUIRE(write() == 0);
  list_offsets_request ends;
  ends.topics.emplace_back().name = "t";
  ends.topics[0].partitions.emplace_back().timestamp = -1;
  CHECK(peer->ask(ends, 7).topics.at(0).partitions.at(0).offset == 4);
  ends.isolation_level = 1;
  CHECK(peer->ask(ends, 7).topics.at(0).partitions.at(0).offset == 3);

  delete_records_request removal;
  removal.timeout_ms = 30'000;
  removal.topics = {{"t", {{0, -1}}}};
  CHECK(peer->ask(removal, 2).topics.at(0).partitions.at(0).low_watermark == 3);
  removal.topics = {{"t", {{0, 4}}}};
  const auto waiting = peer->begin(removal, 2);
  node.settle();
  CHECK_FALSE(waiting->got.has_value());
  REQUIRE(end(true) == 0);
  REQUIRE(waiting->got.has_value());
  CHECK(
      wire_client::read<delete_records_request>(*waiting->got, 2).topics.at(0).partitions.at(0).low_watermark
      == 4);
}
