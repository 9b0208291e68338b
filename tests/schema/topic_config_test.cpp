#include "schema/topic_config.hpp"

#include "schema/internal_topics.hpp"
#include "schema/kafka_topic_config.hpp"
#include "schema/limits.hpp"

#include <catch2/catch.hpp>

#include <set>

using namespace pessoa;

namespace {

bool refused(std::string_view key, std::string_view value, std::string_view because = "") {
  topic_config config;
  auto set = config.set(key, value);
  if (set.ok() || !(config == topic_config{})) return false;
  UNSCOPED_INFO(set.error().message);
  return set.error().code == ec::invalid_config && set.error().message.find(because) != std::string::npos;
}

} // namespace

TEST_CASE("topic config: the entries of a fresh one are the defaults, in order of name, one per key",
          "[schema][config]") {
  auto entries = topic_config{}.entries();
  CHECK(entries
        == std::map<std::string, std::string>{{"allow.more.partitions", "false"},
                                              {"cleanup.policy", "delete"},
                                              {"compression.type", "producer"},
                                              {"delete.retention.ms", "86400000"},
                                              {"flush.messages", "1"},
                                              {"flush.ms", "1000"},
                                              {"index.due", "false"},
                                              {"index.due.max.ms", "31622400000"},
                                              {"index.keys", "false"},
                                              {"index.keys.unchecked", "-1"},
                                              {"key.schema.ids", ""},
                                              {"leader.acks.enable", "false"},
                                              {"leader.rack", ""},
                                              {"local.retention.bytes", "-2"},
                                              {"local.retention.ms", "21600000"},
                                              {"max.compaction.lag.ms", "604800000"},
                                              {"max.message.bytes", "1048588"},
                                              {"message.timestamp.after.max.ms", "3600000"},
                                              {"message.timestamp.before.max.ms", "9223372036854775807"},
                                              {"message.timestamp.type", "CreateTime"},
                                              {"min.cleanable.dirty.ratio", "0.5"},
                                              {"min.compaction.lag.ms", "0"},
                                              {"min.insync.replicas", "0"},
                                              {"preallocate", "false"},
                                              {"remote.storage.enable", "true"},
                                              {"retention.bytes", "-1"},
                                              {"retention.ms", "-1"},
                                              {"segment.bytes", "1073741824"},
                                              {"segment.jitter.ms", "0"},
                                              {"segment.ms", "604800000"},
                                              {"unclean.leader.election.enable", "false"},
                                              {"value.schema.ids", ""}});
  std::vector<std::string> names;
  for (auto& key : topic_config_keys()) {
    names.emplace_back(key.name);
    CHECK_FALSE(key.type.empty());
    CHECK_FALSE(key.about.empty());
    CHECK(key.broker_name.empty()
          == (key.name.ends_with(".schema.ids") || key.name.starts_with("leader.")
              || key.name == more_partitions_setting || key.name == remote_storage_setting
              || key.name.starts_with("index.")));
  }
  CHECK(std::is_sorted(names.begin(), names.end()));
  CHECK(names.size() == entries.size());
  for (auto& name : names)
    CHECK(entries.count(name) == 1);
}

TEST_CASE("topic config: a leader rack is a short line of text", "[schema][config]") {
  topic_config config;
  CHECK(config.set("leader.rack", " eu-west 1 ").ok());
  CHECK(config.leader_rack == "eu-west 1");
  CHECK(*topic_config::from(config.entries()) == config);
  for (const auto& wrong : {std::string(513, 'x'), std::string{"a\x1b[2J"}})
    CHECK(config.set("leader.rack", wrong).error().code == ec::invalid_config);
  CHECK(config.leader_rack == "eu-west 1");
}

TEST_CASE("topic config: which topics upload and evict", "[schema][config]") {
  CHECK(settings_in_force("t", {})->evicts());
  CHECK_FALSE(settings_in_force("t", {{"remote.storage.enable", "false"}})->uploads());
  CHECK_FALSE(settings_in_force("t", {{"remote.log.copy.disable", "True"}, {"remote.storage.enable", "true"}})
                  ->uploads());
  CHECK_FALSE(settings_in_force("t", {{"cleanup.policy", "compact,delete"}})->uploads());
  for (const auto internal : {offsets_topic, transactions_topic})
    CHECK_FALSE(settings_in_force(internal, {{"cleanup.policy", "delete"}})->uploads());
  CHECK(settings_in_force(schemas_topic, {})->uploads());
  CHECK_FALSE(settings_in_force(schemas_topic, {})->evicts());
  CHECK(refused("remote.storage.enable", "yes", "is not true or false"));
}

TEST_CASE("topic config: settings of a bucket that earlier releases have stored are read",
          "[schema][config]") {
  const auto config = topic_config::from(
      {{"remote.storage.enable", "FALSE"}, {"local.retention.ms", "-7"}, {"local.retention.bytes", "-3"}});
  REQUIRE(config.ok());
  CHECK_FALSE(config->remote_storage);
  CHECK(config->local_retention_ms == -1);
  CHECK(config->local_retention_bytes == -1);
}

TEST_CASE("topic config: what is set is held, shown and read back", "[schema][config]") {
  topic_config config;
  CHECK(config.set("retention.ms", "1000").ok());
  CHECK(config.set("retention.bytes", "2000").ok());
  CHECK(config.set("segment.bytes", "16384").ok());
  CHECK(config.set("segment.ms", "1").ok());
  CHECK(config.set("segment.jitter.ms", "10").ok());
  CHECK(config.set("max.message.bytes", "4096").ok());
  CHECK(config.set("message.timestamp.type", "LogAppendTime").ok());
  CHECK(config.set("message.timestamp.before.max.ms", "5").ok());
  CHECK(config.set("message.timestamp.after.max.ms", "6").ok());
  CHECK(config.set("min.insync.replicas", "2").ok());
  CHECK(config.set("cleanup.policy", "delete, compact").ok());
  CHECK(config.set("min.cleanable.dirty.ratio", "0.01").ok());
  CHECK(config.set("min.compaction.lag.ms", "7").ok());
  CHECK(config.set("max.compaction.lag.ms", "8").ok());
  CHECK(config.set("delete.retention.ms", "9").ok());
  CHECK(config.set("compression.type", "producer").ok());
  topic_config expected;
  expected.cleanup = cleanup_policy::compact_and_remove;
  expected.min_cleanable_dirty_ratio = 0.01;
  expected.min_compaction_lag_ms = 7;
  expected.max_compaction_lag_ms = 8;
  expected.delete_retention_ms = 9;
  expected.retention_ms = 1000;
  expected.retention_bytes = 2000;
  expected.segment_bytes = 16384;
  expected.segment_ms = 1;
  expected.segment_jitter_ms = 10;
  expected.max_message_bytes = 4096;
  expected.message_timestamp_type = timestamp_type::log_append_time;
  expected.message_timestamp_before_max_ms = 5;
  expected.message_timestamp_after_max_ms = 6;
  expected.min_insync_replicas = 2;
  CHECK(config == expected);
  CHECK(*topic_config::from(config.entries()) == config);
  CHECK(*topic_config::from({}) == topic_config{});
  CHECK(topic_config::from({{"retention.ms", "1"}, {"segment.ms", "0"}}).error().code == ec::invalid_config);
}

TEST_CASE("topic config: numbers are written as Kafka reads them", "[schema][config]") {
  for (auto text : {"5", "+5", " 5", "5 ", "\t5\n", "0005"}) {
    topic_config config;
    CHECK(config.set("retention.ms", text).ok());
    CHECK(config.retention_ms == 5);
  }
  for (auto text : {"", " ", "-", "+", "+-5", "--5", "5x", "5 5", "0x5", "5.0", "1e3", "5ms", "1_000", "five",
                    "9223372036854775808", "-9223372036854775809", "99999999999999999999999999999999"})
    CHECK(refused("retention.ms", text, "is not a whole number of at least -1"));
}

TEST_CASE("topic config: each number has its range, ends included", "[schema][config]") {
  struct range {
    std::string_view key;
    int64_t low, high;
  };
  const range ranges[] = {{"retention.ms", -1, INT64_MAX},
                          {"retention.bytes", -1, INT64_MAX},
                          {"local.retention.ms", -2, INT64_MAX},
                          {"local.retention.bytes", -2, INT64_MAX},
                          {"segment.bytes", 16384, INT32_MAX},
                          {"segment.ms", 1, INT64_MAX},
                          {"segment.jitter.ms", 0, INT64_MAX},
                          {"delete.retention.ms", 0, INT64_MAX},
                          {"min.compaction.lag.ms", 0, INT64_MAX},
                          {"max.compaction.lag.ms", 1, INT64_MAX},
                          {"max.message.bytes", 1024, static_cast<int64_t>(message_bytes_max)},
                          {"message.timestamp.before.max.ms", 0, INT64_MAX},
                          {"message.timestamp.after.max.ms", 0, INT64_MAX},
                          {"min.insync.replicas", 0, 32767}};
  for (auto& r : ranges) {
    topic_config config;
    CHECK(config.set(r.key, std::to_string(r.low)).ok());
    CHECK(config.entries()[std::string{r.key}] == std::to_string(r.low));
    CHECK(config.set(r.key, std::to_string(r.high)).ok());
    CHECK(config.entries()[std::string{r.key}] == std::to_string(r.high));
    CHECK(refused(r.key, std::to_string(r.low - 1), std::to_string(r.low)));
    if (r.high != INT64_MAX) CHECK(refused(r.key, std::to_string(r.high + 1), std::to_string(r.high)));
  }
}

TEST_CASE("topic config: every number has the ends between which simulated topics draw it",
          "[schema][config]") {
  for (auto& key : topic_config_keys()) {
    if (key.name == "delete.retention.ms" || key.name.find("compaction") != std::string_view::npos)
      continue;                                   // they are not compacted
    if (key.name.starts_with("index.")) continue; // the workloads of indexed topics choose them
    bool number = key.type == "ms" || key.type == "bytes" || key.type == "int";
    INFO(key.name);
    CHECK((!number || (!key.tiny.empty() && !key.huge.empty())));
    topic_config config;
    for (auto end : {key.tiny, key.huge})
      if (!end.empty()) CHECK(config.set(key.name, end).ok());
  }
}

TEST_CASE(
    "topic config: records wait for their sync only where both settings say so, and nothing is compacted",
    "[schema][config]") {
  topic_config config;
  CHECK_FALSE(config.syncs_later());
  REQUIRE(config.set("flush.ms", "60000").ok());
  CHECK_FALSE(config.syncs_later());
  REQUIRE(config.set("flush.messages", "9223372036854775807").ok());
  CHECK(config.syncs_later());
  REQUIRE(config.set("cleanup.policy", "compact,delete").ok());
  CHECK_FALSE(config.syncs_later());
  REQUIRE(config.set("cleanup.policy", "delete").ok());
  REQUIRE(config.set("flush.ms", "0").ok());
  CHECK_FALSE(config.syncs_later());
}

TEST_CASE("topic config: values whose effect does not exist are refused, not ignored", "[schema][config]") {
  CHECK(refused("compression.type", "brotli", "is not one of producer, uncompressed, gzip"));
  CHECK(refused("unclean.leader.election.enable", "true", "not implemented yet"));
  CHECK(refused("preallocate", "yes", "is not false"));
  for (auto key : {"file.delete.delay.ms", "segment.index.bytes", "message.format.version"})
    CHECK(refused(key, "1", "no effect here"));
  topic_config config;
  CHECK(config.set("unclean.leader.election.enable", "false").ok());
  CHECK(config.set("preallocate", " false ").ok());
  CHECK(config.set("flush.messages", "1").ok());
  CHECK(config == topic_config{});
  CHECK(refused("message.timestamp.type", "createtime", "neither CreateTime nor LogAppendTime"));
}

TEST_CASE("topic config: the cleanup policy is a list", "[schema][config]") {
  topic_config config;
  CHECK(config.removes());
  CHECK_FALSE(config.compacts());
  for (auto text : {"compact,delete", "delete,compact", " delete , compact "}) {
    CHECK(config.set("cleanup.policy", text).ok());
    CHECK(config.entries()["cleanup.policy"] == "compact,delete");
    CHECK((config.compacts() && config.removes()));
  }
  CHECK(config.set("cleanup.policy", "compact").ok());
  CHECK(config.entries()["cleanup.policy"] == "compact");
  CHECK((config.compacts() && !config.removes()));
  for (auto text : {"", ",", "compact,", "remove", "Compact", "compact delete"})
    CHECK(refused("cleanup.policy", text, "is not delete, compact or compact,delete"));
  for (auto text : {"", "1.01", "-0.1", "half", "0.5x", "nan", "inf"})
    CHECK(refused("min.cleanable.dirty.ratio", text, "is not a number from 0 to 1"));
}

TEST_CASE("topic config: an unknown key is answered with the nearest known one", "[schema][config]") {
  CHECK(refused("retention.msec", "1", "did you mean retention.ms?"));
  CHECK(refused("retention.byte", "1", "did you mean retention.bytes?"));
  CHECK(refused("min.insync.replica", "1", "did you mean min.insync.replicas?"));
  CHECK(refused("message.timestamp.before.ms", "1", "did you mean message.timestamp.before.max.ms?"));
  CHECK(refused("Retention.ms", "1", "did you mean retention.ms?"));
  topic_config config;
  auto far = config.set("x\ny", "1").error().message;
  CHECK(far == "no topic setting is called 'x\\x0ay'");
  CHECK(config.set(std::string(1 << 20, 'r'), "1").error().message.size() < 200);
}

TEST_CASE("topic name: 1 to 249 of the characters of the alphabet", "[schema][config]") {
  for (auto name : {"a", "Z", "0", "-", "_", "...", "a.b-c_D9", "__offsets", ".a"})
    CHECK(check_topic_name(name).ok());
  CHECK(check_topic_name(std::string(249, 'a')).ok());
  for (auto& name :
       {std::string{}, std::string{"."}, std::string{".."}, std::string(250, 'a'), std::string{"a b"},
        std::string{"a/b"}, std::string{"\xc3\xa4"}, std::string{"a\0b", 3}, std::string{"a\n"}}) {
    auto checked = check_topic_name(name);
    REQUIRE_FALSE(checked.ok());
    CHECK(checked.error().code == ec::invalid_topic_name);
    CHECK(checked.error().message.size() < 160);
  }
  CHECK(check_topic_name("a b").error().message == "topic name 'a b' has ' ' at position 2");
  for (int c = 0; c < 256; ++c) {
    bool legal = std::isalnum(c) != 0 || c == '.' || c == '_' || c == '-';
    std::string name{"xx"};
    name[1] = static_cast<char>(c);
    CHECK(check_topic_name(name).ok() == legal);
  }
}

TEST_CASE("nearest: slips of the finger are understood, other words are not", "[schema][text]") {
  const std::vector<std::string_view> commands = {"topic", "produce", "consume", "cluster", "run", "start"};
  CHECK(nearest("tpoic", commands) == "topic");
  CHECK(nearest("prodce", commands) == "produce");
  CHECK(nearest("consumer", commands) == "consume");
  CHECK(nearest("ru", commands) == "run");
  CHECK(nearest("start", commands) == "start");
  CHECK(nearest("xyz", commands).empty());
  CHECK(nearest("", commands).empty());
  CHECK(nearest("topic", {}).empty());
  CHECK(nearest(std::string(100'000, 't'), commands).empty());
  CHECK(nearest("ab", {"abc", "abd"}) == "abc"); // the first of equals
}
