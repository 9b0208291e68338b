// Changes of existing topics by tools: settings, partitions, the first record; and how large these are.
#include "tests/kafka/kafka_fixture.hpp"

using namespace pessoa;
using namespace pessoa::kafka;
using namespace pessoa::kafka::test;
using Catch::Contains;

namespace {

constexpr int8_t topic = 2, broker = 4;
constexpr int8_t put = 0, unset = 1, append = 2, subtract = 3; // operations on a setting
using chosen = std::map<std::string, std::string>;

struct wish {
  std::string name;
  int8_t operation = put;
  std::optional<std::string> value;
};

incremental_alter_configs_request changes(const std::string& name, const std::vector<wish>& wishes,
                                          int8_t type = topic) {
  incremental_alter_configs_request out;
  auto& r = out.resources.emplace_back();
  r.resource_type = type;
  r.resource_name = name;
  for (auto& w : wishes)
    r.configs.push_back({w.name, w.operation, w.value});
  return out;
}
alter_configs_request replacement(const std::string& name, const chosen& settings) {
  alter_configs_request out;
  auto& r = out.resources.emplace_back();
  r.resource_type = topic;
  r.resource_name = name;
  for (auto& [key, value] : settings)
    r.configs.push_back({key, value});
  return out;
}
template <class Request>
auto one(node_peer& c, const Request& asked, int16_t version) {
  auto told = c.ask(asked, version).responses;
  REQUIRE(told.size() == 1);
  return told[0];
}

create_partitions_request growth(std::vector<std::pair<std::string, int32_t>> topics) {
  create_partitions_request out;
  out.timeout_ms = 5000;
  for (auto& [name, count] : topics) {
    auto& t = out.topics.emplace_back();
    t.name = name;
    t.count = count;
  }
  return out;
}

delete_records_request deletion(const std::string& name, std::vector<std::pair<int32_t, int64_t>> before) {
  delete_records_request out;
  out.timeout_ms = 5000;
  auto& t = out.topics.emplace_back();
  t.name = name;
  for (auto& [partition, offset] : before)
    t.partitions.push_back({partition, offset});
  return out;
}

} // namespace

TEST_CASE("kafka: settings are changed one by one, and the others stay", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  node_peer c{n};
  for (int16_t version = 0; version <= 1; ++version) {
    CAPTURE(version);
    auto name = "t" + std::to_string(version);
    c.create(name, 1, {{"retention.ms", "60000"}, {"segment.ms", "7000"}});
    auto told =
        one(c, changes(name, {{"retention.ms", put, "50"}, {"segment.bytes", put, "16384"}}), version);
    CHECK(told.error_code == 0);
    CHECK(told.error_message == std::nullopt);
    CHECK(told.resource_type == topic);
    CHECK(told.resource_name == name);
    CHECK(c.route(name).config.retention_ms == 50);
    CHECK(c.route(name).chosen
          == chosen{{"retention.ms", "50"}, {"segment.bytes", "16384"}, {"segment.ms", "7000"}});
    CHECK(
        one(c, changes(name, {{"retention.ms", unset, std::nullopt}, {"segment.bytes", unset, "x"}}), version)
            .error_code
        == 0);
    CHECK(c.route(name).config.retention_ms == topic_config{}.retention_ms);
    CHECK(c.route(name).chosen == chosen{{"segment.ms", "7000"}});
  }
}

TEST_CASE("kafka: all settings at once replace what was set", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  node_peer c{n};
  for (int16_t version = 0; version <= 2; ++version) {
    CAPTURE(version);
    auto name = "t" + std::to_string(version);
    c.create(name, 1, {{"retention.ms", "60000"}, {"segment.ms", "7000"}});
    CHECK(one(c, replacement(name, {{"segment.ms", "8000"}}), version).error_code == 0);
    CHECK(c.route(name).chosen == chosen{{"segment.ms", "8000"}});
    CHECK(one(c, replacement(name, {}), version).error_code == 0);
    CHECK(c.route(name).chosen.empty());
  }
}

TEST_CASE("kafka: what a tool was told of a topic can be sent back", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  node_peer c{n};
  c.create("t", 1, {{"retention.ms", "60000"}});
  describe_configs_request question;
  auto& r = question.resources.emplace_back();
  r.resource_type = topic;
  r.resource_name = "t";
  chosen all;
  auto told = c.ask(question, 4);
  for (auto& entry : told.results.at(0).configs)
    all[entry.name] = entry.value.value();
  CHECK(one(c, replacement("t", all), 2).error_code == 0);
  CHECK(c.route("t").config.retention_ms == 60000);
}

TEST_CASE("kafka: a change of settings is only judged when it is to be validated", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  node_peer c{n};
  c.create("t", 1, {{"retention.ms", "60000"}});
  auto good = changes("t", {{"retention.ms", put, "50"}});
  good.validate_only = true;
  CHECK(one(c, good, 1).error_code == 0);
  auto bad = changes("t", {{"retention.ms", put, "soon"}});
  bad.validate_only = true;
  CHECK(one(c, bad, 1).error_code == 40);
  auto all = replacement("t", {});
  all.validate_only = true;
  CHECK(one(c, all, 2).error_code == 0);
  CHECK(c.route("t").chosen == chosen{{"retention.ms", "60000"}});
}

TEST_CASE("kafka: a change of settings that cannot be is refused by itself and in words", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  node_peer c{n};
  c.create("t", 1, {{"retention.ms", "60000"}});
  struct {
    incremental_alter_configs_request asked;
    int16_t code;
    const char* text;
  } const refused[] = {
      {changes("no", {{"retention.ms", put, "1"}}), 3, "no topic 'no'"},
      {changes("t", {{"retention.ms", put, "soon"}}), 40, "whole number"},
      {changes("t", {{"retention.ms", put, ""}}), 40, "needs a value"},
      {changes("t", {{"retention.ms", put, std::nullopt}}), 42, "no value"},
      {changes("t", {{"retention.msec", put, "1"}}), 40, "did you mean retention.ms"},
      {changes("t", {{"retention.ms", append, "1"}}), 40, "not a list"},
      {changes("t", {{"min.compaction.lag.ms", put, "2"}, {"max.compaction.lag.ms", put, "1"}}), 40,
       "is above"},
      {changes("t", {{"max.message.bytes", put, "2147483648"}}), 40, "whole number"},
      {changes("t", {{"remote.storage.enable", put, "true"}}), 40, "needs a bucket"},
      {changes("t", {{"segment.index.bytes", put, "large"}}), 40, "whole number"},
      {changes("t", {{"retention.ms", 4, "1"}}), 42, "not one of set (0)"},
      {changes("t", {{"retention.ms", -1, "1"}}), 42, "not one of set (0)"},
      {changes("t", {{"retention.ms", put, "1"}, {"retention.ms", put, "2"}}), 42, "twice"},
      {changes("1", {{"num.partitions", put, "1"}}, broker), 42, "given when it starts"},
      {changes("1", {{"x", put, "1"}}, 8), 42, "type 8"},
  };
  for (auto& r : refused) {
    auto told = one(c, r.asked, 1);
    CAPTURE(r.text);
    CHECK(told.error_code == r.code);
    CHECK_THAT(told.error_message.value_or(""), Contains(r.text));
  }
  CHECK(c.route("t").chosen == chosen{{"retention.ms", "60000"}});

  c.create("u");
  auto several = changes("t", {{"retention.ms", put, "1"}});
  several.resources.push_back(changes("no", {}).resources[0]);
  several.resources.push_back(changes("u", {{"retention.ms", put, "2"}}).resources[0]);
  several.resources.push_back(changes("no", {}).resources[0]);
  auto told = c.ask(several, 1).responses;
  REQUIRE(told.size() == 4);
  int16_t const codes[] = {0, 42, 0, 42};
  for (size_t i = 0; i < 4; ++i)
    CHECK(told[i].error_code == codes[i]);
  CHECK(c.route("t").config.retention_ms == 1);
  CHECK(c.route("u").config.retention_ms == 2);
}

TEST_CASE("kafka: settings without effect are taken in a change, too, and parts are added to lists",
          "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  node_peer c{n};
  c.create("t");
  CHECK(one(c,
            changes("t", {{"index.interval.bytes", put, "4096"},
                          {"leader.replication.throttled.replicas", append, "0:1"},
                          {"segment.jitter.ms", unset, std::nullopt},
                          {"cleanup.policy", append, "delete"}}),
            1)
            .error_code
        == 0);
  CHECK(c.route("t").chosen
        == chosen{{"cleanup.policy", "delete"},
                  {"index.interval.bytes", "4096"},
                  {"leader.replication.throttled.replicas", "0:1"}});
  CHECK(one(c,
            changes("t", {{"index.interval.bytes", unset, std::nullopt},
                          {"leader.replication.throttled.replicas", append, "1:1"},
                          {"cleanup.policy", subtract, "delete"}}),
            1)
            .error_code
        == 0);
  CHECK(c.route("t").chosen
        == chosen{{"cleanup.policy", ""}, {"leader.replication.throttled.replicas", "0:1,1:1"}});
  CHECK_FALSE(c.route("t").config.removes());
  CHECK_FALSE(c.route("t").config.compacts());
}

TEST_CASE("kafka: deleting a setting succeeds whatever its name", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  node_peer c{n};
  c.create("t", 1, {{"retention.ms", "60000"}});
  CHECK(one(c,
            changes("t", {{"no.such", unset, std::nullopt},
                          {"remote.copy.lag.ms", unset, std::nullopt},
                          {"segment.ms", put, "7000"}}),
            1)
            .error_code
        == 0);
  CHECK(c.route("t").chosen == chosen{{"retention.ms", "60000"}, {"segment.ms", "7000"}});
}

TEST_CASE("kafka: values in Kafka's ranges are accepted and described as they were given", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  node_peer c{n};
  c.create("t");
  const chosen given{{"cleanup.policy", "delete,compact"},
                     {"compression.type", "zstd"},
                     {"max.decompressed.message.bytes", "1000000"},
                     {"max.message.bytes", "104857600"},
                     {"min.cleanable.dirty.ratio", "1.0"},
                     {"retention.bytes", "-2"},
                     {"segment.index.bytes", "10000"},
                     {"unclean.leader.election.enable", "False"}};
  REQUIRE(one(c, replacement("t", given), 2).error_code == 0);
  describe_configs_request question;
  question.include_documentation = true;
  question.resources.push_back({topic, "t", std::nullopt});
  chosen shown;
  const auto described = c.ask(question, 4);
  for (const auto& entry : described.results.at(0).configs) {
    if (entry.config_source != 1) continue;
    shown[entry.name] = entry.value.value();
    const bool ignored = entry.name == "compression.type" || entry.name == "segment.index.bytes"
                         || entry.name == "max.decompressed.message.bytes";
    CHECK(entry.documentation.value().starts_with("has no effect") == ignored);
  }
  CHECK(shown == given);
  CHECK(c.route("t").config.max_message_bytes == 64 << 20);
  CHECK(c.route("t").config.retention_bytes == -1);

  REQUIRE(one(c, replacement("t", {{"max.message.bytes", "1000"}}), 2).error_code == 0);
  CHECK(c.produce("t", batch_of(1, 800)).error_code == 0);
  CHECK(c.produce("t", batch_of(1, 1000)).error_code == 10);
}

TEST_CASE("kafka: no change of settings lets retention or compaction run on the offsets topic", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  node_peer c{n};
  const std::string name = "__consumer_offsets";
  REQUIRE(
      n.get(c.from->to->create_topics({name}, c.from->to->deadline_in(5000))).empty()); // as Metadata does
  CHECK(c.route(name).partitions.size() == static_cast<size_t>(c.from->to->offsets_partitions()));
  const auto created = c.route(name).config;
  CHECK(created.retention_ms == -1);
  const chosen harmful{{"retention.ms", "2000"},
                       {"retention.bytes", "1"},
                       {"cleanup.policy", "compact"},
                       {"max.message.bytes", "1024"}};
  for (const auto& settings : {harmful, chosen{}}) {
    CHECK(one(c, replacement(name, settings), 2).error_code == 0);
    CHECK(c.route(name).config == created);
  }
}

TEST_CASE("kafka: DeleteRecords is refused for a topic that is only compacted", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  node_peer c{n};
  c.create("table", 1, {{"cleanup.policy", "compact"}});
  c.create("both", 1, {{"cleanup.policy", "compact,delete"}});
  CHECK(c.ask(deletion("table", {{0, -1}}), 2).topics.at(0).partitions.at(0).error_code == 44);
  CHECK(c.ask(deletion("both", {{0, -1}}), 2).topics.at(0).partitions.at(0).error_code == 0);
}

TEST_CASE("kafka: partitions are added, and can be written to at once", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  node_peer c{n};
  for (int16_t version = 0; version <= 3; ++version) {
    CAPTURE(version);
    auto name = "t" + std::to_string(version);
    c.create(name, 2);
    auto asked = growth({{name, 5}});
    asked.validate_only = true;
    CHECK(c.ask(asked, version).results.at(0).error_code == 0);
    CHECK(c.route(name).partitions.size() == 2);
    asked.validate_only = false;
    auto told = c.ask(asked, version).results;
    REQUIRE(told.size() == 1);
    CHECK(told[0].name == name);
    CHECK(told[0].error_code == 0);
    CHECK(told[0].error_message == std::nullopt);
    CHECK(c.route(name).partitions.size() == 5);
    CHECK(c.produce(name, batch_of(1), 4).error_code == 0);
  }
}

TEST_CASE("kafka: partitions that cannot be added are refused by topic", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  node_peer c{n};
  c.create("t", 3);
  c.create("u", 1);
  c.create("__consumer_offsets", 2);
  for (auto& [count, text] : std::vector<std::pair<int32_t, const char*>>{{3, "3 partitions already"},
                                                                          {2, "added, not removed"},
                                                                          {0, "0 partitions"},
                                                                          {-1, "partitions"},
                                                                          {INT32_MIN, "partitions"},
                                                                          {INT32_MAX, "partitions"}}) {
    CAPTURE(count);
    auto told = c.ask(growth({{"t", count}}), 3).results.at(0);
    CHECK(told.error_code == 37);
    CHECK_THAT(told.error_message.value_or(""), Contains(text));
  }
  auto told = c.ask(growth({{"no", 3}, {"t", 4}, {"u", 2}, {"t", 5}, {"__consumer_offsets", 3}}), 3).results;
  REQUIRE(told.size() == 5);
  int16_t const codes[] = {3, 42, 0, 42, 37};
  for (size_t i = 0; i < 5; ++i)
    CHECK(told[i].error_code == codes[i]);
  CHECK(c.route("t").partitions.size() == 3);
  CHECK(c.route("u").partitions.size() == 2);
}

TEST_CASE("kafka: new partitions are assigned by hand where there is nothing to choose", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  node_peer c{n};
  c.create("t", 1);
  auto assigned = [](std::vector<std::vector<int32_t>> by_hand) {
    auto asked = growth({{"t", 3}});
    auto& out = asked.topics[0].assignments.emplace();
    for (auto& brokers : by_hand)
      out.push_back({brokers});
    return asked;
  };
  CHECK(c.ask(assigned({{1}}), 3).results.at(0).error_code == 39);
  CHECK(c.ask(assigned({{1}, {2}}), 3).results.at(0).error_code == 39);
  CHECK(c.ask(assigned({}), 3).results.at(0).error_code == 39);
  CHECK(c.route("t").partitions.size() == 1);
  CHECK(c.ask(assigned({{1}, {1}}), 3).results.at(0).error_code == 0);
  CHECK(c.route("t").partitions.size() == 3);
}

TEST_CASE("kafka: records are deleted from the beginning, up to what is asked for", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  node_peer c{n};
  c.create("t", 2);
  REQUIRE(c.produce("t", batch_of(5)).error_code == 0);
  REQUIRE(c.produce("t", batch_of(3), 1).error_code == 0);
  for (int16_t version = 0; version <= 2; ++version) {
    CAPTURE(version);
    auto told = c.ask(deletion("t", {{0, 2 + version}, {1, 9}, {2, 0}, {0, -2}}), version).topics.at(0);
    CHECK(told.name == "t");
    REQUIRE(told.partitions.size() == 4);
    CHECK(told.partitions[0] == delete_records_response::topic::partition{0, 2 + version, 0});
    CHECK(told.partitions[1] == delete_records_response::topic::partition{1, -1, 1});
    CHECK(told.partitions[2] == delete_records_response::topic::partition{2, -1, 3});
    CHECK(told.partitions[3] == delete_records_response::topic::partition{0, -1, 1});
  }
  CHECK(c.fetch("t", 3).error_code == 1);
  CHECK(c.fetch("t", 4).error_code == 0);
  CHECK(c.ask(deletion("t", {{0, -1}}), 2).topics.at(0).partitions.at(0).low_watermark == 5); // all
  CHECK(c.produce("t", batch_of(1)).base_offset == 5);
  CHECK(c.ask(deletion("no", {{0, -1}}), 2).topics.at(0).partitions.at(0).error_code == 3);
  c.create("__consumer_offsets", 1);
  CHECK(c.ask(deletion("__consumer_offsets", {{0, -1}}), 2).topics.at(0).partitions.at(0).error_code == 17);
}

TEST_CASE("kafka: a node tells how large the copies are that it has", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  node_peer c{n};
  c.create("t", 2);
  c.create("u", 1);
  REQUIRE(c.produce("t", batch_of(5, 1000), 1).error_code == 0);
  for (int16_t version = 0; version <= 4; ++version) {
    CAPTURE(version);
    auto told = c.ask(describe_log_dirs_request{}, version);
    CHECK(told.error_code == 0);
    REQUIRE(told.results.size() == 1);
    auto& directory = told.results[0];
    CHECK(directory.error_code == 0);
    CHECK_FALSE(directory.log_dir.empty());
    CHECK((directory.total_bytes > 0) == (version >= 4));
    CHECK(directory.usable_bytes <= directory.total_bytes);
    std::map<std::string, std::vector<int64_t>> sizes;
    for (auto& topic : directory.topics)
      for (auto& partition : topic.partitions) {
        sizes[topic.name].push_back(partition.partition_size);
        CHECK(partition.offset_lag == 0);
        CHECK_FALSE(partition.is_future_key);
      }
    REQUIRE(sizes.size() == 2);
    REQUIRE(sizes["t"].size() == 2);
    CHECK(sizes["t"][0] < 1000);
    CHECK(sizes["t"][1] > 5000);
  }
  describe_log_dirs_request some;
  some.topics = {{{"t", {1, 1, 7}}, {"no", {0}}, {"t", {1}}}};
  auto told = c.ask(some, 4).results.at(0).topics;
  REQUIRE(told.size() == 1);
  REQUIRE(told[0].partitions.size() == 1);
  CHECK(told[0].partitions[0].partition_index == 1);
}
