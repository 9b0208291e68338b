#include "tests/kafka/kafka_fixture.hpp"

using namespace pessoa;
using namespace pessoa::kafka;
using namespace pessoa::kafka::test;
using namespace std::chrono_literals;

namespace {

struct started_node : one_thread_node {
  started_node() { REQUIRE(start().ok()); }
};

struct fetch_session_fixture {
  static constexpr int32_t partitions = 20;
  using indexes = std::vector<int32_t>;

  started_node n;
  service_options options;
  node_peer c{n, options};
  int16_t version = 12;
  int32_t id = 0, epoch = 0;

  fetch_session_fixture() { c.create("t", partitions); }
  // The parked fetches end while the connection's loop exists.
  ~fetch_session_fixture() {
    c.from->fetches.reset();
    n.settle();
  }

  fetch_request request(const std::map<int32_t, int64_t>& offsets = {}, int32_t wait_ms = 0) {
    fetch_request out;
    out.min_bytes = 1;
    out.max_wait_ms = wait_ms;
    out.session_id = id;
    out.session_epoch = epoch++;
    if (!offsets.empty()) out.topics.push_back({"t", c.route("t").id, {}});
    for (const auto& [partition, from] : offsets)
      node_peer::add(out, from, partition);
    return out;
  }
  fetch_request full_request() {
    std::map<int32_t, int64_t> all;
    for (int32_t partition = 0; partition < partitions; ++partition)
      all[partition] = 0;
    epoch = 0;
    return request(all);
  }
  void open() {
    const auto response = c.ask(full_request(), version);
    REQUIRE(named_in(response).size() == partitions);
    id = response.session_id;
    REQUIRE(id != 0);
  }
  void let_all_idle() {
    for (int i = 0; i < 3; ++i)
      REQUIRE(named_in(c.ask(request(), version)).empty());
  }
  static indexes named_in(const fetch_response& response) {
    REQUIRE(response.error_code == 0);
    indexes out;
    for (const auto& topic : response.topics)
      for (const auto& partition : topic.partitions)
        out.push_back(partition.partition_index);
    return out;
  }
  [[nodiscard]] uint64_t partition_reads() const { return n.node->service().env->counters->fetches.load(); }
};

} // namespace

TEST_CASE_METHOD(fetch_session_fixture, "kafka: a session's responses name only partitions with news",
                 "[kafka]") {
  version = GENERATE(as<int16_t>{}, 7, 12, 16);
  open();
  c.produce("t", batch_of(3), 5);
  auto response = c.ask(request(), version);
  CHECK(response.session_id == id);
  REQUIRE(named_in(response) == indexes{5});
  CHECK(response.topics[0].partitions[0].high_watermark == 3);
  CHECK(named_in(c.ask(request(), version)) == indexes{5}); // the client has not moved on
  CHECK(named_in(c.ask(request({{5, 3}}), version)).empty());

  auto forgets = request();
  forgets.forgotten_topics_data.push_back({"t", c.route("t").id, {6}});
  c.produce("t", batch_of(1), 6);
  CHECK(named_in(c.ask(forgets, version)).empty());
  CHECK(named_in(c.ask(request({{6, 0}}), version)) == indexes{6});
}

TEST_CASE_METHOD(fetch_session_fixture,
                 "kafka: idle partitions of a session are not read, and wake a waiting request", "[kafka]") {
  open();
  let_all_idle();
  const auto before = partition_reads();
  auto waiting = c.begin(request({}, 10'000), version);
  n.pass(1s);
  CHECK(partition_reads() == before);
  REQUIRE_FALSE(waiting->got);
  c.produce("t", batch_of(2), 7);
  REQUIRE(waiting->got);
  const auto response = node_peer::read<fetch_request>(*waiting->got, version);
  REQUIRE(named_in(response) == indexes{7});
  CHECK_FALSE(response.topics[0].partitions[0].records->empty());
  CHECK(partition_reads() - before < partitions);

  waiting = c.begin(request({{7, 2}}, 500), version);
  n.pass(499ms);
  CHECK_FALSE(waiting->got);
  n.pass(2ms);
  REQUIRE(waiting->got);
  CHECK(named_in(node_peer::read<fetch_request>(*waiting->got, version)).empty());
}

TEST_CASE_METHOD(fetch_session_fixture,
                 "kafka: idle partitions report a seek, and the deletion of their topic", "[kafka]") {
  open();
  let_all_idle();
  const auto response = c.ask(request({{3, 99}}), version);
  REQUIRE(named_in(response) == indexes{3});
  CHECK(response.topics[0].partitions[0].error_code == 1);
  REQUIRE(n.get(c.from->to->delete_topic("t")).ok());
  n.settle();
  CHECK(named_in(c.ask(request(), version)).size() == partitions);
}

TEST_CASE_METHOD(fetch_session_fixture, "kafka: partitions of a session take turns in full responses",
                 "[kafka]") {
  open();
  for (const int32_t partition : {0, 1, 2})
    c.produce("t", batch_of(1, 1000), partition);
  indexes with_records;
  for (int i = 0; i < 4; ++i) {
    auto small = request();
    small.max_bytes = 1500;
    const auto response = c.ask(small, version);
    for (const auto& partition : response.topics.at(0).partitions)
      if (!partition.records->empty()) with_records.push_back(partition.partition_index);
  }
  CHECK(with_records == indexes{0, 1, 2, 0});
}

TEST_CASE_METHOD(fetch_session_fixture, "kafka: an unknown session and a wrong epoch are errors", "[kafka]") {
  auto error_of = [&](int32_t session_id, int32_t session_epoch) {
    fetch_request asked;
    asked.session_id = session_id;
    asked.session_epoch = session_epoch;
    return c.ask(asked, version).error_code;
  };
  CHECK(error_of(0, 1) == 70);
  open();
  CHECK(error_of(id + 1, 1) == 70);
  CHECK(error_of(id, 2) == 71);
  CHECK(error_of(id, -2) == 71);
  CHECK(error_of(0, -1) == 0); // a request without a session leaves it open
  CHECK(error_of(id, 1) == 0);
  CHECK(error_of(id, -1) == 0); // closes it
  CHECK(error_of(id, 2) == 70);
  CHECK(options.sessions->partitions == 0);
}

TEST_CASE_METHOD(fetch_session_fixture, "kafka: without room for a session, fetches are answered in full",
                 "[kafka]") {
  options.sessions->partitions_max = partitions;
  open();
  {
    node_peer other{n, options};
    const auto response = other.ask(full_request(), version);
    CHECK(response.session_id == 0);
    CHECK(named_in(response).size() == partitions);
  }
  epoch = 1;
  CHECK(c.ask(request({{partitions, 0}}), version).error_code == 70);
  CHECK(options.sessions->partitions == 0);
}
