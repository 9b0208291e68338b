#include "node/rpc/requests.hpp"
#include "tests/node/rpc_fixture.hpp"

#include <capnp/any.h>
#include <capnp/message.h>

using namespace pessoa;
using namespace pessoa::test;
using namespace std::chrono_literals;
using Catch::Contains;

namespace {

using spoil = std::function<void(wire::ProduceRequest::Builder)>;

// The node's answer to a batch of one record with an error in it.
std::string refusal(rpc_session& c, const spoil& change, std::vector<uint8_t> batch = make_wire_batch(1)) {
  auto request = c.producer.produceRequest();
  c.fill(request.initRequest(), "t", batch);
  change(request.getRequest());
  auto answer = c.ask(request);
  return answer.hasError() ? name_of(answer.getError()) : "stored";
}

auto records_request(rpc_session& c, unsigned count) {
  auto request = c.producer.produceRecordsRequest();
  wire::write(c.id_of("t"), request.initRequest().initTopic());
  request.getRequest().initRecords(count);
  return request;
}

// A list that claims entries and holds no byte of them, in the place of a pointer.
void claim_entries(capnp::AnyStruct::Builder in, unsigned pointer, unsigned entries) {
  in.getPointerSection()[pointer].initAsListOfAnyStruct(0, 0, entries);
}

} // namespace

TEST_CASE("rpc: a batch is stored, and told where", "[node][rpc]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  rpc_session c{n};
  c.create("t");
  CHECK(c.produce("t", 3).getResult().getBaseOffset() == 0);
  auto second = c.produce("t", 2);
  CHECK(second.getResult().getBaseOffset() == 3);
  CHECK(second.getResult().getLogStart() == 0);
  CHECK(second.getResult().getAppendTime() == -1); // create time
  for (auto [level, base] : {std::pair{1, 5}, {0, -1}, {-1, 7}}) {
    auto request = c.producer.produceRequest();
    c.fill(request.initRequest(), "t", make_wire_batch(1));
    request.getRequest().setAcks(static_cast<int8_t>(level));
    CHECK(c.ask(request).getResult().getBaseOffset() == base);
  }
}

TEST_CASE("rpc: a batch that cannot be stored is refused by name", "[node][rpc]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  rpc_session c{n};
  c.create("t", 1, {{"max.message.bytes", "2000"}});
  auto fine = make_wire_batch(1);
  CHECK(refusal(c, [](auto) {}) == "stored");
  CHECK(refusal(c, [](auto r) { r.initTopic(); }) == "unknown_topic_id");
  CHECK(refusal(c, [](auto r) { r.setPartition(1); }) == "unknown_partition");
  CHECK(refusal(c, [](auto r) { r.setPartition(-1); }) == "unknown_partition");
  CHECK(refusal(c, [](auto r) { r.setPartition(INT32_MIN); }) == "unknown_partition");
  CHECK(refusal(c, [](auto r) { r.setAcks(2); }) == "invalid_required_acks");
  CHECK(refusal(c, [](auto r) { r.setAcks(-2); }) == "invalid_required_acks");
  auto epoch = n.node->service().env->routes->load()->find("t")->partitions[0].epoch.value();
  CHECK(refusal(c, [=](auto r) { r.setEpoch(epoch); }) == "stored");
  CHECK(refusal(c, [=](auto r) { r.setEpoch(epoch + 1); }) != "stored");
  CHECK(refusal(c, [](auto) {}, {}) == "corrupt_message");
  CHECK(refusal(
            c, [](auto) {}, make_wire_batch(1, 3000))
        == "message_too_large");
  for (size_t at : {8u, 16u, 17u, 21u, 60u, 65u}) { // length, magic, CRC, attributes, count, a record
    CAPTURE(at);
    auto spoilt = fine;
    spoilt[at] ^= 1;
    CHECK(refusal(
              c, [](auto) {}, spoilt)
          != "stored");
  }
  auto two = fine;
  two.insert(two.end(), fine.begin(), fine.end());
  CHECK(refusal(
            c, [](auto) {}, two)
        == "corrupt_message");
  CHECK(c.fetch("t", 0).getResult().getHighWatermark() == 2); // only what was stored
  auto fetched_elsewhere = fine;
  stamp_batch(fetched_elsewhere.data(), offset{5}, no_epoch);
  CHECK(refusal(
            c, [](auto) {}, fetched_elsewhere)
        == "stored");
}

TEST_CASE("rpc: a stale epoch is told apart from the present one", "[node][rpc]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  rpc_session c{n};
  c.create("t");
  n.stop().value();
  n.settings.begin_new = false;
  REQUIRE(n.start().ok()); // the epoch is a new one
  rpc_session again{n};
  auto epoch = n.node->service().env->routes->load()->find("t")->partitions[0].epoch.value();
  REQUIRE(epoch > 0);
  CHECK(refusal(again, [=](auto r) { r.setEpoch(epoch - 1); }) == "fenced_leader_epoch");
  CHECK(refusal(again, [=](auto r) { r.setEpoch(epoch); }) == "stored");
}

TEST_CASE("rpc: a repeated batch gets the first answer, and one out of order none", "[node][rpc]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  rpc_session c{n};
  c.create("t");
  auto begin = c.session.producerRequest();
  begin.setIdempotent(true);
  auto id = c.ask(begin).getProducerId();
  auto send = [&](int32_t sequence) {
    auto request = c.producer.produceRequest();
    c.fill(request.initRequest(), "t",
           make_wire_batch(2, 16, {producer_id{id}, producer_epoch{0}, sequence}));
    return c.ask(request);
  };
  CHECK(send(0).getResult().getBaseOffset() == 0);
  auto repeated = send(0);
  CHECK(repeated.getResult().getBaseOffset() == 0);
  CHECK(repeated.getResult().getDuplicate());
  CHECK(name_of(send(5).getError()) == "out_of_order_sequence");
  CHECK(send(2).getResult().getBaseOffset() == 2);
}

TEST_CASE("rpc: a batch that is not synced in time is in doubt, not refused", "[node][rpc]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  rpc_session c{n};
  c.create("t");
  auto request = c.producer.produceRequest();
  c.fill(request.initRequest(), "t", make_wire_batch(1));
  request.getRequest().setTimeoutMs(1000);
  n.hold_commits = true;
  auto slot = c.begin(request);
  n.pass(900ms);
  CHECK(*slot == nullptr);
  n.pass(200ms);
  KJ_IF_MAYBE (answer, *slot)
    CHECK(name_of(answer->getError()) == "timed_out");
  else
    FAIL("no answer");
  n.hold_commits = false;
  n.settle();
  CHECK(c.fetch("t", 0).getResult().getHighWatermark() == 1);
}

TEST_CASE("rpc: a leader that dies under a batch leaves it in doubt, and before it refuses", "[node][rpc]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  rpc_session c{n};
  c.create("t");
  auto leader = n.node->service().env->routes->load()->find("t")->partitions[0].local->actor;
  auto request = c.producer.produceRequest();
  c.fill(request.initRequest(), "t", make_wire_batch(1));
  n.hold_commits = true;
  auto slot = c.begin(request);
  caf::anon_send_exit(leader, caf::exit_reason::kill);
  n.settle();
  KJ_IF_MAYBE (answer, *slot)
    CHECK(name_of(answer->getError()) == "unknown_result");
  else
    FAIL("no answer");
  CHECK(name_of(c.produce("t", 1).getError()) == "not_leader");
}

TEST_CASE("rpc: records without a batch are built into one by the node", "[node][rpc]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  rpc_session c{n};
  c.create("t");
  auto request = records_request(c, 2);
  auto records = request.getRequest().getRecords();
  records[0].initKey().setSome(kj::StringPtr{"k"}.asBytes());
  records[0].initValue().setSome(kj::StringPtr{"v"}.asBytes());
  auto headers = records[0].initHeaders(2);
  headers[0].setKey("h");
  headers[0].initValue().setSome(kj::StringPtr{"1"}.asBytes());
  headers[1].setKey("null");
  records[1].setTimestamp(1'600'000'000'000);
  CHECK(c.ask(request).getResult().getBaseOffset() == 0);
  auto fetched = c.fetch("t", 0);
  auto data = fetched.getResult().getBatches();
  auto reader = batch_reader::open(byte_view{data.begin(), data.size()}).value();
  auto first = reader.next().value();
  REQUIRE(first.has_value());
  CHECK(as_text(*first->record.key) == "k");
  CHECK(as_text(*first->record.value) == "v");
  REQUIRE(first->record.headers.size() == 2);
  CHECK(first->record.headers[0].key == "h");
  CHECK_FALSE(first->record.headers[1].value.has_value());
  CHECK(first->record.time == n.time.wall());
  auto second = reader.next().value();
  REQUIRE(second.has_value());
  CHECK_FALSE(second->record.key.has_value());
  CHECK_FALSE(second->record.value.has_value());
  CHECK(second->record.time == timestamp{1'600'000'000'000});
}

TEST_CASE("rpc: records that make no batch are refused before memory is taken for them", "[node][rpc]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  rpc_session c{n};
  c.create("t");
  auto none = records_request(c, 0);
  CHECK(name_of(c.ask(none).getError()) == "invalid_argument");

  for (unsigned count : {100u, (1u << 20) - 1}) {
    auto claimed = records_request(c, 0);
    claim_entries(capnp::toAny(claimed.getRequest()), 1, count);
    CHECK(name_of(c.ask(claimed).getError()) == "malformed_message");
    auto headers = records_request(c, 1);
    claim_entries(capnp::toAny(headers.getRequest().getRecords()[0]), 2, std::min(count, 65'536u));
    CHECK(name_of(c.ask(headers).getError()) == "malformed_message");
  }
  auto many = records_request(c, 0);
  claim_entries(capnp::toAny(many.getRequest()), 1, (1u << 20) + 1);
  CHECK(name_of(c.ask(many).getError()) == "message_too_large");
  auto headers = records_request(c, 1);
  claim_entries(capnp::toAny(headers.getRequest().getRecords()[0]), 2, headers_per_record_max + 1);
  CHECK(name_of(c.ask(headers).getError()) == "message_too_large");

  // More than this client would send.
  capnp::MallocMessageBuilder message;
  auto large = message.initRoot<wire::ProduceRecordsRequest>();
  std::vector<uint8_t> half(message_bytes_max / 2 + 1);
  for (auto record : large.initRecords(2))
    record.initValue().setSome(kj::arrayPtr(half.data(), half.size()));
  CHECK(node::read_produce_records_request(large, timestamp{0}).error().code == ec::message_too_large);

  auto nowhere = records_request(c, 1);
  nowhere.getRequest().setPartition(9);
  CHECK(name_of(c.ask(nowhere).getError()) == "unknown_partition");
}

TEST_CASE("rpc: a full disk refuses batches with the figures, and takes them again when there is room",
          "[node][rpc]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  rpc_session c{n};
  c.create("t");
  n.disk.set_capacity(n.settings.disk_reserve_bytes); // also without the journal
  auto refused = c.produce("t", 1);
  CHECK(name_of(refused.getError()) == "disk_full");
  CHECK_THAT(message_of(refused.getError()), Contains("reserve"));
  n.disk.set_capacity(1ull << 40);
  CHECK(c.produce("t", 1).getResult().getBaseOffset() == 0);
}

TEST_CASE("rpc: repeated plain records are stored once with a sequence number, and twice without",
          "[node][rpc]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  rpc_session c{n};
  c.create("t");
  auto send = [](rpc_session& on, int32_t sequence, int64_t id = -1, int8_t acks = -1) {
    auto request = records_request(on, 2);
    request.getRequest().setSequence(sequence);
    request.getRequest().setProducerId(id);
    request.getRequest().setAcks(acks);
    return on.ask(request);
  };
  CHECK_THAT(message_of(send(c, 0).getError()), Contains("idempotent = true"));
  auto begin = c.session.producerRequest();
  begin.setIdempotent(true);
  auto idempotent = c.ask(begin);
  c.producer = idempotent.getProducer();

  CHECK(send(c, -1).getResult().getBaseOffset() == 0);
  CHECK(send(c, -1).getResult().getBaseOffset() == 2);
  CHECK(send(c, 0).getResult().getBaseOffset() == 4);
  CHECK(send(c, 0).getResult().getDuplicate());
  rpc_session other{n};
  CHECK(send(other, 0, idempotent.getProducerId()).getResult().getBaseOffset() == 4);
  CHECK(name_of(send(c, 3).getError()) == "out_of_order_sequence");
  CHECK(name_of(send(c, -2).getError()) == "invalid_argument");
  CHECK(name_of(send(c, -1, idempotent.getProducerId()).getError()) == "invalid_argument");
  CHECK(name_of(send(c, 2, -1, 1).getError()) == "invalid_required_acks");
  CHECK(send(c, 2).getResult().getBaseOffset() == 6);
}

TEST_CASE("rpc: batches wait for a log that is opening, and keep their order", "[node][rpc]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  rpc_session c{n};
  n.hold_reads = true; // logs are opened there
  auto create = c.admin.createTopicRequest();
  create.initRequest().setName("t");
  c.begin(create);
  REQUIRE_FALSE(c.id_of("t").is_nil());
  auto send = [&](uint32_t timeout_ms) {
    auto request = records_request(c, 1);
    request.getRequest().setTimeoutMs(timeout_ms);
    return c.begin(request);
  };
  auto impatient = send(100), first = send(30'000);
  n.pass(200ms);
  CHECK(name_of(KJ_ASSERT_NONNULL(*impatient).getError()) == "leader_not_available");
  CHECK(*first == nullptr);
  n.hold_reads = false;
  n.settle();
  auto second = send(30'000); // the log is open, and the first batch is still held
  n.pass(20ms);
  CHECK(KJ_ASSERT_NONNULL(*first).getResult().getBaseOffset() == 0);
  CHECK(KJ_ASSERT_NONNULL(*second).getResult().getBaseOffset() == 1);
}
