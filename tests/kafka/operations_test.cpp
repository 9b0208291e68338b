// The requests of operators' tools on one node: refusals and paging. tests/interop/operations_test.py moves partitions.
#include "tests/kafka/kafka_fixture.hpp"

using namespace pessoa;
using namespace pessoa::kafka;
using namespace pessoa::kafka::test;

TEST_CASE("kafka: a reassignment is checked for each partition", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  node_peer c{n};
  c.create("orders", 4);
  using ids = std::vector<int32_t>;
  alter_partition_reassignments_request asked;
  asked.topics = {{"orders", {{0, ids{1}}, {1, ids{2}}, {2, ids{1, 1}}, {3, std::nullopt}, {4, ids{1}}}},
                  {"missing", {{0, ids{1}}}}};
  std::vector<int16_t> codes;
  for (const auto& topic : c.ask(asked, 0).responses)
    for (const auto& partition : topic.partitions)
      codes.push_back(partition.error_code);
  CHECK(codes == std::vector<int16_t>{0, 39, 39, 85, 3, 3});
  CHECK(c.ask(list_partition_reassignments_request{}, 0).topics.empty());
}

TEST_CASE("kafka: an election that is not needed says so", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  node_peer c{n};
  c.create("orders");
  elect_leaders_request asked;
  CHECK(c.ask(asked, 2).results.empty());
  asked.topic_partitions = {{{"orders", {0, 1}}}};
  for (const int type : {0, 1}) {
    asked.election_type = static_cast<int8_t>(type);
    const auto partitions = c.ask(asked, 2).results.at(0).partitions;
    CHECK(partitions.at(0).error_code == 84);
    CHECK(partitions.at(1).error_code == 3);
  }
  asked.election_type = 7;
  CHECK(c.ask(asked, 2).error_code == 42);
}

TEST_CASE("kafka: the only node votes, and cannot be unregistered", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  node_peer c{n};
  describe_quorum_request asked;
  asked.topics = {{"__cluster_metadata", {{0}}}};
  const auto quorum = c.ask(asked, 2).topics.at(0).partitions.at(0);
  CHECK(quorum.leader_id == 1);
  REQUIRE(quorum.current_voters.size() == 1);
  CHECK(quorum.current_voters[0].log_end_offset == quorum.high_watermark);
  CHECK(c.ask(unregister_broker_request{9}, 0).error_code == 102);
  CHECK(c.ask(unregister_broker_request{1}, 0).error_code == 44);
}

TEST_CASE("kafka: partitions are described a page at a time", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  node_peer c{n};
  c.create("b", 1);
  c.create("a", 3);
  c.create("c", 1);
  describe_topic_partitions_request asked;
  asked.response_partition_limit = 2;
  std::string seen;
  for (int page = 0; page < 10; ++page) {
    const auto got = c.ask(asked, 0);
    for (const auto& topic : got.topics)
      for (const auto& partition : topic.partitions)
        seen += topic.name.value_or("?") + std::to_string(partition.partition_index);
    if (!got.next_cursor) break;
    seen += "|";
    asked.cursor = {got.next_cursor->topic_name, got.next_cursor->partition_index};
  }
  CHECK(seen == "a0a1|a2b0|c0");
  asked.topics = {{"missing"}};
  CHECK(c.ask(asked, 0).topics.at(0).error_code == 42); // the cursor names another topic
  asked.cursor.reset();
  CHECK(c.ask(asked, 0).topics.at(0).error_code == 3);
}

TEST_CASE("kafka: topics and brokers are listed as resources", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  node_peer c{n};
  c.create("orders");
  auto names = [&](std::vector<int8_t> types) {
    std::vector<std::string> out;
    for (const auto& resource : c.ask(list_config_resources_request{std::move(types)}, 1).config_resources)
      out.push_back(resource.resource_name);
    return out;
  };
  CHECK(names({}) == std::vector<std::string>{"orders", "1"});
  CHECK(names({2}) == std::vector<std::string>{"orders"});
  CHECK(c.ask(list_config_resources_request{{99}}, 1).error_code == 35);
}
