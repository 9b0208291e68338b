// The rules that every protocol gets from the front.
#include "api/groups.hpp"
#include "api/operator_requests.hpp"
#include "schema/feature_level.hpp"
#include "schema/internal_topics.hpp"
#include "tests/api/api_fixture.hpp"
#include "tests/schema/batch_tools.hpp"

using namespace pessoa;
using namespace pessoa::test;

namespace {

struct front_fixture : api_fixture {
  size_t delivered = 0;

  front_fixture() {
    script->on_produce = [this](partition_id, actors::produce_command&) {
      ++delivered;
      return protocol::produced{};
    };
  }

  ec produce(const topic_id& topic, const raw& batch, int16_t acks = -1) {
    api::produce_request request;
    request.to = {topic, partition_id{0}};
    request.batch = std::shared_ptr<uint8_t[]>(new uint8_t[batch.size()]);
    std::copy(batch.begin(), batch.end(), request.batch.get());
    request.size = batch.size();
    request.acks = acks;
    request.kafka_checks = true;
    auto stored = get(node.produce(std::move(request)));
    return stored ? ec::none : stored.error().code;
  }
};

const raw one_record = build({{1, "k", "v", {}}});

} // namespace

TEST_CASE_METHOD(front_fixture, "front: only a valid batch reaches its partition", "[api]") {
  auto topic = script->add_topic("t", 1).id;
  auto moved = one_record, doubled = one_record, damaged = one_record;
  stamp_batch(moved.data(), offset{5}, no_epoch);
  doubled.insert(doubled.end(), one_record.begin(), one_record.end());
  damaged.back() ^= 1;
  CHECK(produce(topic, {}) == ec::invalid_record);
  CHECK(produce(topic, moved) == ec::invalid_record);
  CHECK(produce(topic, doubled) == ec::invalid_record);
  CHECK(produce(topic, damaged) == ec::corrupt_message);
  CHECK(produce(topic, one_record, 2) == ec::invalid_required_acks);
  CHECK(produce(topic_id{}, one_record) == ec::unknown_topic_id);
  CHECK(delivered == 0);
  CHECK(produce(topic, one_record) == ec::none);
  CHECK(delivered == 1);
}

TEST_CASE_METHOD(front_fixture, "front: clients cannot change the records of an internal topic", "[api]") {
  auto topic = script->add_topic(std::string{offsets_topic}, 1).id;
  CHECK(produce(topic, one_record) == ec::denied);
  CHECK(get(node.delete_records(topic, partition_id{0}, offset{-1})).error().code == ec::denied);
  CHECK(delivered == 0);
  CHECK(script->logged.empty());
}

TEST_CASE_METHOD(front_fixture, "front: a change is logged with its caller, unless nothing was changed",
                 "[api]") {
  node.identify(api::client_protocol::rpc, "ops");
  create_topic_request request;
  request.name = "t";
  request.validate_only = true;
  REQUIRE(get(node.create_topic(request)).ok());
  request.validate_only = false;
  REQUIRE(get(node.create_topic(request)).ok());
  script->on_change = [](const std::string&) {
    return result<controller_outcome>{ec::unknown_topic, "none"};
  };
  REQUIRE_FALSE(get(node.delete_topic("u")).ok());
  script->on_group = [](const protocol::group_request&) {
    return protocol::group_answer{protocol::group_acknowledged{protocol::group_error::group_id_not_found}};
  };
  CHECK(get(api::delete_group(node, "g")).error().code == ec::not_found);
  CHECK(
      script->logged
      == std::vector<std::string>{"User:ANONYMOUS at 127.0.0.1:50001 (rpc, client 'ops') created topic 't'"});
}

TEST_CASE_METHOD(front_fixture, "front: a member joins its group under the caller's name", "[api]") {
  node.identify(api::client_protocol::kafka, "reader");
  protocol::join_group seen;
  script->on_group = [&](const protocol::group_request& request) {
    seen = std::get<protocol::join_group>(request);
    return protocol::group_answer{protocol::group_joined{}};
  };
  REQUIRE(get(node.ask_group("g", protocol::join_group{})).ok());
  CHECK(seen.client_id == "reader");
  CHECK(seen.client_host == "/127.0.0.1");
}

TEST_CASE_METHOD(front_fixture, "front: only Kafka's clients may store a setting without effect", "[api]") {
  create_topic_request request;
  request.name = "t";
  request.config = {{"segment.index.bytes", "10000"}};
  CHECK(get(node.create_topic(request)).ok());
  node.identify(api::client_protocol::rpc, "");
  CHECK(get(node.create_topic(request)).error().code == ec::invalid_config);
}

TEST_CASE("front: what needs the next feature level names the nodes to upgrade", "[api]") {
  const auto next = oldest_feature_level + 1;
  actors::routing_snapshot routes;
  routes.feature_level = routes.nodes[node_id{2}].registration.feature_level = oldest_feature_level;
  routes.nodes[node_id{1}].registration.feature_level = next;
  CHECK_THAT(api::check_upgraded(routes, next).error().message, Catch::Contains("upgrade node 2 first"));
  routes.nodes[node_id{2}].registration.feature_level = next;
  CHECK(api::check_upgraded(routes, next).error().retriable());
  routes.feature_level = next;
  CHECK(api::check_upgraded(routes, next).ok());
}
