// Fetches of a consumer that is behind: which partitions are asked, and what is read before it is asked for.
#include "tests/kafka/kafka_fixture.hpp"

using namespace pessoa;
using namespace pessoa::kafka;
using namespace pessoa::kafka::test;
using namespace std::chrono_literals;

namespace {

// Each response has room for one batch.
struct lagging_consumer {
  static constexpr int32_t response_bytes = 400'000;
  one_thread_node n;
  bool started = n.start().ok();
  node_peer c{n};
  raw batch = batch_of(1, 300'000);

  void fill(int32_t partitions, int batches_each) {
    REQUIRE(started);
    c.create("t", partitions);
    for (int32_t partition = 0; partition < partitions; ++partition)
      for (int i = 0; i < batches_each; ++i)
        c.produce("t", batch, partition);
  }
  // Partitions with their offsets, in the order of the request.
  std::vector<fetch_response::topic::partition>
  fetch(const std::vector<std::pair<int32_t, int64_t>>& positions) {
    fetch_request asked;
    asked.max_bytes = response_bytes;
    asked.min_bytes = 1;
    asked.topics.emplace_back().topic = "t";
    for (const auto& [partition, from] : positions)
      node_peer::add(asked, from, partition);
    return c.ask(asked, 11).topics.at(0).partitions;
  }
  static int64_t base_of(const fetch_response::topic::partition& read) {
    REQUIRE(read.error_code == 0);
    return parse_batch_header(read.records->view()).value().base_offset.value();
  }
  [[nodiscard]] auto& counters() const { return *n.node->service().env->counters; }
  [[nodiscard]] uint64_t batches_read() const { return counters().bytes_out.load() / batch.size(); }
};

} // namespace

TEST_CASE_METHOD(lagging_consumer,
                 "kafka: partitions behind a full response get no message, and report their ends",
                 "[kafka]") {
  batch = batch_of(1, 130'000);
  constexpr int32_t partitions = 60;
  fill(partitions, 3);
  std::vector<std::pair<int32_t, int64_t>> positions;
  positions.reserve(partitions);
  for (int32_t i = 0; i < partitions; ++i)
    positions.emplace_back(i, 0);
  const auto before = counters().fetches.load();
  const auto reads = fetch(positions);
  CHECK(counters().fetches - before < partitions / 4);
  CHECK(reads.at(0).records->size() == 3 * batch.size());
  for (const auto& read : reads) {
    CHECK(read.high_watermark == 3);
    CHECK(read.last_stable_offset == 3);
  }
}

TEST_CASE_METHOD(lagging_consumer, "kafka: each batch that is read ahead is read once", "[kafka]") {
  fill(2, 2);
  CHECK(base_of(fetch({{0, 0}, {1, 0}}).at(0)) == 0);
  CHECK(batches_read() == 2);
  CHECK(base_of(fetch({{1, 0}, {0, 1}}).at(0)) == 0);
  CHECK(base_of(fetch({{0, 1}, {1, 1}}).at(0)) == 1);
  CHECK(base_of(fetch({{1, 1}, {0, 2}}).at(0)) == 1);
  CHECK(batches_read() == 4);
  CHECK(c.replies->now().used == 0);
}

TEST_CASE_METHOD(lagging_consumer, "kafka: a fetch after a read-ahead shows the log as it is now",
                 "[kafka]") {
  fill(1, 4);
  REQUIRE(base_of(fetch({{0, 0}}).at(0)) == 0);
  REQUIRE(batches_read() == 2);
  SECTION("the consumer seeks") { CHECK(base_of(fetch({{0, 3}}).at(0)) == 3); }
  SECTION("records were added") {
    c.produce("t", batch);
    const auto read = fetch({{0, 1}}).at(0);
    CHECK(base_of(read) == 1);
    CHECK(read.high_watermark == 5);
    CHECK(read.last_stable_offset == 5);
  }
  SECTION("the records were deleted") {
    REQUIRE(n.get(c.from->to->delete_records(c.route("t").id, partition_id{0}, offset{2})).ok());
    CHECK(fetch({{0, 1}}).at(0).error_code == 1); // OFFSET_OUT_OF_RANGE
  }
  SECTION("the topic was created again") {
    REQUIRE(n.get(c.from->to->delete_topic("t")).ok());
    batch = batch_of(1);
    fill(1, 2);
    CHECK(fetch({{0, 1}}).at(0).records->size() == batch.size());
  }
}

TEST_CASE_METHOD(lagging_consumer, "kafka: a read-ahead does not keep the memory for responses", "[kafka]") {
  fill(1, 2);
  SECTION("when the consumer stops") {
    fetch({{0, 0}});
    CHECK(c.replies->now().used >= batch.size());
    n.pass(2s);
    CHECK(c.replies->now().used == 0);
  }
  SECTION("when half of it is in use") {
    const auto& all = n.node->service().replies;
    const auto half = all->take(all->now().limit / 2);
    CHECK(base_of(fetch({{0, 0}}).at(0)) == 0);
    CHECK(batches_read() == 1);
  }
}

TEST_CASE_METHOD(lagging_consumer,
                 "kafka: batches that fill half of their reads do not use up a connection's memory",
                 "[kafka]") {
  batch = batch_of(1, 530'000);
  constexpr int32_t partitions = 48;
  fill(partitions, 2);
  auto asked = node_peer::fetch_of("t", 0);
  asked.max_bytes = 50 << 20;
  for (int32_t i = 1; i < partitions; ++i)
    node_peer::add(asked, 0, i);
  for (int request = 0; request < 2; ++request) // the second finds the wrong partitions read ahead
    CHECK(c.get(asked, 11).mute == 0ms);
}

TEST_CASE_METHOD(lagging_consumer,
                 "kafka: batches that do not fit do not shut out the partitions behind them", "[kafka]") {
  constexpr int32_t partitions = 20;
  fill(partitions, 0);
  const auto small = batch_of(1, 100), large = batch_of(1, 500'000);
  std::vector<std::pair<int32_t, int64_t>> positions;
  for (int32_t i = 0; i < partitions; ++i) {
    c.produce("t", i > 0 && i < 10 ? large : small, i);
    positions.emplace_back(i, 0);
  }
  CHECK(fetch(positions).back().records->size() == small.size());
}

TEST_CASE_METHOD(lagging_consumer, "kafka: a response that one batch fills is not throttled", "[kafka]") {
  c.create("t", 9, {{"max.message.bytes", "40000000"}});
  c.produce("t", batch_of(1, 35'000'000));
  auto asked = node_peer::fetch_of("t", 0);
  asked.max_bytes = 50 << 20;
  for (int32_t i = 1; i < 9; ++i) {
    c.produce("t", batch, i);
    node_peer::add(asked, 0, i);
  }
  CHECK(c.get(asked, 11).mute == 0ms);
}
