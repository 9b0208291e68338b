// produceMany and fetchMany.
#include "schema/limits.hpp"
#include "tests/node/rpc_fixture.hpp"

using namespace pessoa;
using namespace pessoa::test;
using namespace std::chrono_literals;

namespace {

struct node_with_topic : one_thread_node {
  node_with_topic() {
    REQUIRE(start().ok());
    rpc_session{*this}.create("t", 3);
  }
};

struct many_fixture {
  node_with_topic n;
  rpc_session c{n};

  auto produce_request(const std::vector<int32_t>& partitions,
                       const std::vector<uint8_t>& batch = make_wire_batch(2)) {
    auto call = c.producer.produceManyRequest();
    auto requests = call.initRequests(static_cast<unsigned>(partitions.size()));
    for (unsigned i = 0; i < requests.size(); ++i)
      c.fill(requests[i], "t", batch, partitions[i]);
    return call;
  }
  // From offset 0 of each partition.
  auto fetch(uint32_t wait_ms) {
    auto call = c.consumer.fetchManyRequest();
    int32_t partition = 0;
    for (auto request : call.initRequests(3)) {
      c.fill(request, "t", 0, wait_ms);
      request.getPosition().setPartition(partition++);
    }
    return c.ask(call);
  }
  template <class Response>
  auto next(const Response& before) {
    auto call = before.getRest().nextRequest();
    return c.ask(call);
  }
};

} // namespace

TEST_CASE_METHOD(many_fixture, "rpc: produceMany stores in order, in one round, and has an outcome for each",
                 "[node][rpc]") {
  const auto* commits = n.node->service().env->commits;
  const auto rounds = commits->counters().rounds;
  auto call = produce_request({0, 1, 9, 0});
  const auto response = c.ask(call);
  CHECK_FALSE(response.hasRest());
  std::map<uint32_t, std::string> outcomes;
  for (auto each : response.getOutcomes())
    outcomes[each.getIndex()] =
        each.hasError() ? name_of(each.getError()) : std::to_string(each.getResult().getBaseOffset());
  CHECK(outcomes == std::map<uint32_t, std::string>{{0, "0"}, {1, "0"}, {2, "unknown_partition"}, {3, "2"}});
  CHECK(commits->counters().rounds == rounds + 1);
}

TEST_CASE_METHOD(many_fixture, "rpc: a slow batch of produceMany does not delay the other outcomes",
                 "[node][rpc]") {
  n.hold_commits = true;
  auto call = produce_request({0, 9});
  const auto pending = c.begin(call);
  n.pass(5ms);
  const auto& first = KJ_ASSERT_NONNULL(*pending);
  REQUIRE(first.getOutcomes().size() == 1);
  CHECK(first.getOutcomes()[0].getIndex() == 1);
  n.hold_commits = false;
  const auto second = next(first);
  REQUIRE(second.getOutcomes().size() == 1);
  CHECK(second.getOutcomes()[0].getResult().getBaseOffset() == 0);
  CHECK_FALSE(second.hasRest());
  CHECK(name_of(next(first).getError()) == "invalid_argument");
}

TEST_CASE_METHOD(many_fixture, "rpc: produceMany beyond its limits stores nothing", "[node][rpc]") {
  auto refusal = [&](auto call) { return name_of(c.ask(call).getError()); };
  CHECK(refusal(produce_request({})) == "invalid_argument");
  CHECK(refusal(produce_request(std::vector<int32_t>(rpc_requests_per_call_max + 1))) == "invalid_argument");
  CHECK(refusal(produce_request(std::vector<int32_t>(10), make_wire_batch(1, 900'000)))
        == "message_too_large");
  CHECK(c.fetch("t", 0).getResult().getHighWatermark() == 0);
}

TEST_CASE_METHOD(many_fixture, "rpc: fetchMany returns each partition when it has records", "[node][rpc]") {
  c.produce("t", 4, 1);
  const auto first = fetch(5000);
  REQUIRE(first.getOutcomes().size() == 1);
  CHECK(first.getOutcomes()[0].getIndex() == 1);
  CHECK(first.getOutcomes()[0].getResult().getNextOffset() == 4);

  auto call = first.getRest().nextRequest();
  const auto pending = c.begin(call);
  CHECK(*pending == nullptr);
  CHECK(name_of(next(first).getError()) == "invalid_argument"); // one at a time
  c.produce("t", 1, 2);
  const auto& second = KJ_ASSERT_NONNULL(*pending);
  REQUIRE(second.getOutcomes().size() == 1);
  CHECK(second.getOutcomes()[0].getIndex() == 2);

  n.pass(5s);
  const auto last = next(second);
  REQUIRE(last.getOutcomes().size() == 1);
  CHECK(last.getOutcomes()[0].getResult().getBatches().size() == 0);
  CHECK_FALSE(last.hasRest());
}

TEST_CASE_METHOD(many_fixture, "rpc: outcomes that nobody asks for give up their memory", "[node][rpc]") {
  const auto& replies = *n.node->service().replies;
  c.produce("t", 1, 0);
  std::optional first{fetch(60'000)};
  c.produce("t", 1, 1);
  CHECK(replies.now().used > 0);
  if (GENERATE(false, true)) {
    first.reset();
    n.settle();
  } else {
    n.pass(31s);
    CHECK(name_of(next(*first).getError()) == "unknown_result");
  }
  CHECK(replies.now().used == 0);
}

TEST_CASE_METHOD(many_fixture, "rpc: fetchMany returns large and small batches of any length intact",
                 "[node][rpc]") {
  const size_t odd = GENERATE(range(0, 8));
  const std::array sizes{40'000 + odd, 100 + odd, 17'000 + odd};
  for (int32_t partition = 0; partition < 3; ++partition) {
    auto call = produce_request({partition}, make_wire_batch(1, sizes.at(partition)));
    c.ask(call);
  }
  size_t count = 0;
  for (auto response = fetch(0);; response = next(response)) {
    for (auto each : response.getOutcomes()) {
      const auto data = each.getResult().getBatches();
      CHECK(data.size() == make_wire_batch(1, sizes.at(each.getIndex())).size());
      CHECK(batch_crc_matches({data.begin(), data.size()}));
      ++count;
    }
    if (!response.hasRest()) break;
  }
  CHECK(count == 3);
}
