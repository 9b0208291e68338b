// Leader hints in answers to Produce and Fetch, on node 1 of a cluster whose other nodes lead.
#include "tests/kafka/kafka_fixture.hpp"
#include "tests/support/scripted_front.hpp"

using namespace pessoa;
using namespace pessoa::kafka;
using namespace pessoa::kafka::test;
using pessoa::test::scripted_front;

namespace {

// Every partition answers with `refusal`.
struct refusing_node {
  node::test_loop loop;
  pessoa::test::kept_log log;
  std::shared_ptr<scripted_front::script> script = std::make_shared<scripted_front::script>(loop);
  wire_client client{std::make_unique<scripted_front>(script), log};
  error refusal{ec::not_leader, "another node leads"};

  refusing_node() {
    script->add_node(2, "two.example:9092");
    script->add_node(3, "three.example:9093");
    script->on_produce = [this](auto&&...) { return result<protocol::produced>{refusal}; };
    script->on_fetch = [this](auto&&...) -> kj::Promise<result<actors::fetched>> {
      return result<actors::fetched>{refusal};
    };
  }
  template <class Request>
  typename answered_by<Request>::type ask(const Request& asked, int16_t version) {
    auto slot = client.begin(asked, version);
    loop.run();
    REQUIRE(slot->got.has_value());
    return wire_client::read<Request>(*slot->got, version);
  }
  // Both ask for partitions 0 and 1 of the topic "t".
  produce_response produce(int16_t version) {
    auto asked = node_peer::produce_of("t", batch_of(1));
    asked.topics[0].partitions.push_back(node_peer::produce_of("t", batch_of(1), 1).topics[0].partitions[0]);
    return ask(asked, version);
  }
  fetch_response fetch(int16_t version) {
    auto asked = node_peer::fetch_of("t", 0);
    asked.topics[0].topic_id = script->table->find("t")->id;
    node_peer::add(asked, 0, 1);
    return ask(asked, version);
  }
};

using strings = std::vector<std::string>;

// "LEADER@EPOCH" of each partition.
template <class Response>
strings hints(const Response& answer) {
  strings out;
  for (const auto& each : answer.topics.at(0).partitions)
    out.push_back(std::to_string(each.current_leader.leader_id) + "@"
                  + std::to_string(each.current_leader.leader_epoch));
  return out;
}

template <class Response>
strings endpoints(const Response& answer) {
  strings out;
  for (const auto& each : answer.node_endpoints)
    out.push_back(std::to_string(each.node_id) + " " + each.host + ":" + std::to_string(each.port) + " "
                  + each.rack.value_or("(no rack)"));
  return out;
}

const strings no_hints{"-1@-1", "-1@-1"};

} // namespace

TEST_CASE_METHOD(refusing_node, "kafka: a node that does not lead names the leader, and its address once",
                 "[kafka]") {
  script->add_topic("t", 2, 3);
  script->table->nodes[node_id{3}].registration.rack = "east";
  const strings leader{"3@3", "3@3"}, address{"3 three.example:9093 east"};
  for (int16_t version = 9; version <= 11; ++version) {
    CAPTURE(version);
    auto answer = produce(version);
    CHECK(answer.topics[0].partitions[0].error_code == 6);
    CHECK(hints(answer) == (version >= 10 ? leader : no_hints));
    CHECK(endpoints(answer) == (version >= 10 ? address : strings{}));
  }
  for (int16_t version = 11; version <= 16; ++version) {
    CAPTURE(version);
    auto answer = fetch(version);
    CHECK(answer.topics[0].partitions[0].error_code == 6);
    CHECK(hints(answer) == (version >= 12 ? leader : no_hints));
    CHECK(endpoints(answer) == (version >= 16 ? address : strings{}));
  }
}

TEST_CASE_METHOD(refusing_node, "kafka: each partition has its own leader hint", "[kafka]") {
  auto& topic = script->add_topic("t", 2, 3);
  auto moved = topic.partitions[1];
  moved.leader = node_id{2};
  moved.epoch = leader_epoch{7};
  topic.partitions.replace({1}, [&](size_t /*index*/) { return moved; });
  const strings both{"2 two.example:9092 (no rack)", "3 three.example:9093 (no rack)"};
  CHECK(hints(produce(11)) == strings{"3@3", "2@7"});
  CHECK(endpoints(produce(11)) == both);
  CHECK(hints(fetch(16)) == strings{"3@3", "2@7"});
  CHECK(endpoints(fetch(16)) == both);
}

TEST_CASE_METHOD(refusing_node, "kafka: there is no leader hint that a client could not follow", "[kafka]") {
  SECTION("no leader") { script->add_topic("t", 2, -1); }
  SECTION("the node that has just refused") { script->add_topic("t", 2, 1); }
  SECTION("a leader without a Kafka listener") {
    script->add_node(4, "");
    script->add_topic("t", 2, 4);
  }
  SECTION("an error that is not about the leader") {
    script->add_topic("t", 2, 2);
    refusal.code = ec::storage_failed;
  }
  CHECK(hints(produce(11)) == no_hints);
  CHECK(endpoints(produce(11)).empty());
  CHECK(hints(fetch(16)) == no_hints);
  CHECK(endpoints(fetch(16)).empty());
}

TEST_CASE_METHOD(refusing_node, "kafka: a produce that outlives its connection gets no leader hint",
                 "[kafka]") {
  script->add_topic("t", 1, 2);
  std::shared_ptr<actors::responder<protocol::produced>> held;
  script->on_produce = [&](partition_id, actors::produce_command& command) {
    held = std::exchange(command.reply, actors::make_responder<protocol::produced>([](auto&&) {}, refusal));
    return result<protocol::produced>{refusal};
  };
  auto slot = client.begin(node_peer::produce_of("t", batch_of(1)), 11);
  loop.run();
  REQUIRE(held != nullptr);
  client.from.reset();
  held->answer(refusal);
  loop.run();
  REQUIRE(slot->got.has_value());
  CHECK(hints(wire_client::read<produce_request>(*slot->got, 11)) == strings{"-1@-1"});
}

TEST_CASE_METHOD(refusing_node, "kafka: a leader names itself to a client with an old epoch", "[kafka]") {
  script->add_topic("t", 2, 1);
  refusal.code = ec::fenced_leader_epoch;
  CHECK(hints(fetch(16)) == strings{"1@3", "1@3"});
  CHECK(endpoints(fetch(16)) == strings{"1 127.0.0.1:9092 (no rack)"});
}

TEST_CASE_METHOD(refusing_node, "kafka: a gap that the node's own refusal has made is retriable", "[kafka]") {
  script->add_topic("t", 2, 1);
  auto answer_to = [&](int32_t sequence, ec code, int32_t partition = 0) {
    refusal = {code, "refused"};
    const auto batch = batch_of(2, 10, compression::none, 0, {producer_id{77}, producer_epoch{0}, sequence});
    return ask(node_peer::produce_of("t", batch, partition), 9).topics.at(0).partitions.at(0).error_code;
  };
  constexpr int16_t not_leader = 6, not_enough_replicas = 19, out_of_order = 45;
  CHECK(answer_to(4, ec::out_of_order_sequence) == out_of_order);
  CHECK(answer_to(2, ec::not_leader) == not_leader);
  CHECK(answer_to(4, ec::out_of_order_sequence) == not_enough_replicas);
  CHECK(answer_to(4, ec::out_of_order_sequence, 1) == out_of_order);
  CHECK(answer_to(2, ec::out_of_order_sequence) == out_of_order);
}
