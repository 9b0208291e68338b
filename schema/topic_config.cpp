#include "schema/topic_config.hpp"

#include "schema/base/text.hpp"
#include "schema/error_reasons.hpp"
#include "schema/feature_level.hpp"
#include "schema/kafka_topic_config.hpp"
#include "schema/limits.hpp"

#include <algorithm>
#include <charconv>
#include <limits>

namespace pessoa {

namespace {

constexpr int64_t no_maximum = std::numeric_limits<int64_t>::max();
constexpr int64_t int32_highest = std::numeric_limits<int32_t>::max();

// Java's Long.parseLong after String.trim, which is how Kafka reads a number.
result<int64_t> parse_number(std::string_view key, std::string_view text, int64_t low, int64_t high) {
  auto refuse = [&] {
    std::string range = high == no_maximum ? "of at least " + std::to_string(low)
                                           : "from " + std::to_string(low) + " to " + std::to_string(high);
    return error{ec::invalid_config,
                 std::string{key} + '=' + pessoa::quoted(text) + " is not a whole number " + range};
  };
  auto digits = text;
  if (digits.size() > 1 && digits[0] == '+' && digits[1] != '-') digits.remove_prefix(1);
  int64_t number = 0;
  auto [end, problem] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
  if (problem != std::errc{} || end != digits.data() + digits.size()) return refuse();
  if (number < low || number > high) return refuse();
  return number;
}

const topic_config_key* find_key(std::string_view name);

// One key: its description, and how it is set and shown.
struct row {
  topic_config_key key;
  result<void> (*set)(topic_config&, std::string_view name, std::string_view text);
  std::string (*show)(const topic_config&);
};

template <auto Member, int64_t Low, int64_t High>
result<void> set_number(topic_config& config, std::string_view name, std::string_view text) {
  PESSOA_TRY(auto number, parse_number(name, text, Low, High));
  using field = std::remove_reference_t<decltype(config.*Member)>;
  static_assert(Low >= std::numeric_limits<field>::min() && High <= std::numeric_limits<field>::max());
  config.*Member = static_cast<field>(number);
  return {};
}

template <auto Member>
std::string show_number(const topic_config& config) {
  return std::to_string(config.*Member);
}

template <auto Member, int64_t Low, int64_t High>
row number(topic_config_key key) {
  return {std::move(key), set_number<Member, Low, High>, show_number<Member>};
}

constexpr std::string_view create_time = "CreateTime";
constexpr std::string_view log_append_time = "LogAppendTime";

result<void> set_timestamp_type(topic_config& config, std::string_view name, std::string_view text) {
  if (text == create_time) {
    config.message_timestamp_type = timestamp_type::create_time;
  } else if (text == log_append_time) {
    config.message_timestamp_type = timestamp_type::log_append_time;
  } else {
    return error{ec::invalid_config,
                 std::string{name} + '=' + pessoa::quoted(text) + " is neither CreateTime nor LogAppendTime"};
  }
  return {};
}

std::string show_timestamp_type(const topic_config& config) {
  return std::string{config.message_timestamp_type == timestamp_type::create_time ? create_time
                                                                                  : log_append_time};
}

// A list, as Kafka has it: in any order, with spaces.
result<void> set_cleanup_policy(topic_config& config, std::string_view name, std::string_view text) {
  bool compact = false, remove = false;
  for (auto rest = text;;) {
    auto comma = std::min(rest.find(','), rest.size());
    auto word = trim_setting(rest.substr(0, comma));
    if (word != "compact" && word != "delete")
      return error{ec::invalid_config, std::string{name} + '=' + pessoa::quoted(text)
                                           + " is not delete, compact or compact,delete"};
    (word == "compact" ? compact : remove) = true;
    if (comma == rest.size()) break;
    rest.remove_prefix(comma + 1);
  }
  config.cleanup = !compact ? cleanup_policy::remove
                   : remove ? cleanup_policy::compact_and_remove
                            : cleanup_policy::compact;
  return {};
}

std::string show_cleanup_policy(const topic_config& config) {
  if (config.cleanup == cleanup_policy::none) return "";
  return !config.compacts() ? "delete" : config.removes() ? "compact,delete" : "compact";
}

result<void> set_dirty_ratio(topic_config& config, std::string_view name, std::string_view text) {
  double ratio = -1;
  auto* end = text.data() + text.size();
  auto [stopped, problem] = std::from_chars(text.data(), end, ratio);
  if (problem != std::errc{} || stopped != end || !(ratio >= 0 && ratio <= 1))
    return error{ec::invalid_config,
                 std::string{name} + '=' + pessoa::quoted(text) + " is not a number from 0 to 1"};
  config.min_cleanable_dirty_ratio = ratio;
  return {};
}

std::string show_dirty_ratio(const topic_config& config) {
  char text[32];
  auto end = std::to_chars(text, text + sizeof text, config.min_cleanable_dirty_ratio).ptr;
  return {text, end};
}

template <std::optional<schema_guard> topic_config::*Member>
row schema_ids(std::string_view setting, std::string_view about) {
  auto set = [](topic_config& config, std::string_view name, std::string_view text) -> result<void> {
    if (text.empty()) {
      config.*Member = std::nullopt;
      return {};
    }
    PESSOA_TRY(config.*Member, schema_guard::parse(name, text));
    return {};
  };
  return {{.name = setting, .type = "REVISION:ID,ID,...", .about = about, .kafka_type = config_type::string},
          set,
          [](const topic_config& config) { return config.*Member ? (config.*Member)->text() : ""; }};
}

result<void> set_leader_rack(topic_config& config, std::string_view name, std::string_view text) {
  constexpr size_t rack_bytes_max = 512; // as that of a node
  const auto is_control = [](unsigned char c) { return c < ' ' || c == '\x7f'; };
  if (text.size() > rack_bytes_max || std::ranges::any_of(text, is_control))
    return error{ec::invalid_config, std::string{name} + '=' + pessoa::quoted(text)
                                         + " is not a rack: at most 512 bytes, without control characters"};
  config.leader_rack = text;
  return {};
}

result<void> set_remote_storage(topic_config& config, std::string_view name, std::string_view text) {
  if (text != "true" && text != "false")
    return error{ec::invalid_config,
                 std::string{name} + '=' + pessoa::quoted(text) + " is not true or false"};
  config.remote_storage = text == "true";
  return {};
}

template <bool topic_config::*Member>
row switch_row(std::string_view setting, std::string_view about, int32_t level = 0) {
  const auto set = [](topic_config& config, std::string_view name, std::string_view text) -> result<void> {
    if (text != "true" && text != "false")
      return error{ec::invalid_config,
                   std::string{name} + '=' + pessoa::quoted(text) + " is not true or false"};
    config.*Member = text == "true";
    return {};
  };
  return {{.name = setting,
           .type = "one of true, false",
           .about = about,
           .kafka_type = config_type::boolean,
           .broker_name = {},
           .level = level},
          set,
          [](const topic_config& config) { return std::string{config.*Member ? "true" : "false"}; }};
}

// A key with one value, the only one that exists here. Refusing others is better than a setting without effect.
template <const std::string_view& Value>
row fixed(topic_config_key key) {
  auto set = [](topic_config&, std::string_view name, std::string_view text) -> result<void> {
    if (text == Value) return {};
    auto& kafkas = find_key(name)->ignored;
    auto what = std::string{name} + '=' + pessoa::quoted(text);
    if (std::find(kafkas.begin(), kafkas.end(), text) != kafkas.end())
      return error{ec::invalid_config, what + " is not supported: Kafka's values other than "
                                           + std::string{Value} + " are not implemented yet"};
    return error{ec::invalid_config, what + " is not " + std::string{Value} + ", the only supported value"};
  };
  return {std::move(key), set, [](const topic_config&) { return std::string{Value}; }};
}
constexpr std::string_view off = "false", producer = "producer";

// Nodes never recompress a batch. Readers get the same records with any codec, so definitions of Kafka's topics may name one.
result<void> check_compression_type(topic_config& /*config*/, std::string_view name, std::string_view text) {
  const auto* key = find_key(name);
  if (text == producer || std::ranges::count(key->ignored, text) > 0) return {};
  return error{ec::invalid_config,
               std::string{name} + '=' + pessoa::quoted(text) + " is not " + std::string{key->type}};
}

// All about each setting but its default, which topic_config.hpp has. In order of name.
const std::vector<row>& rows() {
  using t = topic_config;
  using k = config_type;
  static const std::vector<row> all = {
      switch_row<&t::allows_more_partitions>(more_partitions_setting,
                                             "a compacted topic may gain partitions although it has records, "
                                             "which can leave a key in two of them",
                                             level_with_safe_defaults),
      {{.name = "cleanup.policy",
        .type = "some of compact, delete",
        .about = "what is deleted: whole old segments, all but the newest record of each key, or both",
        .kafka_type = k::list,
        .broker_name = "log.cleanup.policy"},
       set_cleanup_policy,
       show_cleanup_policy},
      {{.name = "compression.type",
        .type = "one of producer, uncompressed, gzip, snappy, lz4, zstd",
        .about = "every value acts as producer: batches keep the codec their producer chose",
        .kafka_type = k::string,
        .broker_name = "compression.type",
        .ignored = {"uncompressed", "gzip", "snappy", "lz4", "zstd"}},
       check_compression_type,
       [](const topic_config&) { return std::string{producer}; }},
      number<&t::delete_retention_ms, 0, no_maximum>(
          {.name = "delete.retention.ms",
           .type = "ms",
           .about = "how long compaction keeps a tombstone after it has first seen it; unless this is set, "
                    "also until every group has read it",
           .kafka_type = k::int64,
           .broker_name = "log.cleaner.delete.retention.ms"}),
      number<&t::flush_messages, 1, no_maximum>(
          {.name = "flush.messages",
           .type = "records",
           .about = "how many records are acknowledged from memory before they are synced (1: none; a "
                    "compacted topic always syncs first)",
           .kafka_type = k::int64,
           .broker_name = "log.flush.interval.messages"}),
      number<&t::flush_ms, 0, no_maximum>(
          {.name = "flush.ms",
           .type = "ms",
           .about = "the time within which they are synced, where flush.messages is above 1",
           .kafka_type = k::int64,
           .broker_name = "log.flush.interval.ms",
           .tiny = "10",
           .huge = "60000"}),
      switch_row<&t::index_due>(
          index_due_setting,
          "queues deliver a record no earlier than its header pessoa-due says; it cannot be turned off"),
      number<&t::index_due_max_ms, 1, 100ll * 366 * 24 * 3600 * 1000>(
          {.name = "index.due.max.ms",
           .type = "ms",
           .about = "with index.due: how far in the future a record may be due",
           .kafka_type = k::int64,
           .broker_name = {}}),
      switch_row<&t::index_keys>(index_keys_setting,
                                 "keys can be looked up, and appended to under a condition"),
      number<&t::index_keys_unchecked, -1, no_maximum>(
          {.name = keys_unchecked_setting,
           .type = "int",
           .about = "-1 once older records are known to be in the partitions of their keys; the cluster "
                    "maintains it",
           .kafka_type = k::int64,
           .broker_name = {}}),
      schema_ids<&t::key_guard>(key_guard_setting, "the schema ids that keys may have (empty: any key); "
                                                   "`pessoa schema require --keys` maintains it"),
      switch_row<&t::leader_acks>(
          "leader.acks.enable",
          "acks=1 waits only for the leader's disk, so a failover can lose acknowledged records",
          level_with_safe_defaults),
      {{.name = "leader.rack",
        .type = "text",
        .about = "the rack whose replicas lead while they can (empty: the nodes' leader-rack)",
        .kafka_type = k::string,
        .broker_name = {}},
       set_leader_rack,
       [](const topic_config& config) { return config.leader_rack; }},
      number<&t::local_retention_bytes, -2, no_maximum>(
          {.name = "local.retention.bytes",
           .type = "bytes",
           .about = "with a bucket: a partition's size on a disk above which its oldest uploaded records are "
                    "evicted (-1: no limit; -2: as retention.bytes)",
           .kafka_type = k::int64,
           .broker_name = "log.local.retention.bytes",
           .tiny = "10000",
           .huge = "1099511627776"}),
      number<&t::local_retention_ms, -2, no_maximum>(
          {.name = "local.retention.ms",
           .type = "ms",
           .about = "with a bucket: the age at which uploaded records are evicted from the disks (-1: never; "
                    "-2: as retention.ms)",
           .kafka_type = k::int64,
           .broker_name = "log.local.retention.ms",
           .tiny = "500",
           .huge = "315360000000"}),
      number<&t::max_compaction_lag_ms, 1, no_maximum>(
          {.name = "max.compaction.lag.ms",
           .type = "ms",
           .about = "the time within which compaction removes a replaced or deleted value from every file",
           .kafka_type = k::int64,
           .broker_name = "log.cleaner.max.compaction.lag.ms"}),
      number<&t::max_message_bytes, 1024, message_bytes_max>(
          {.name = "max.message.bytes",
           .type = "bytes",
           .about = "the largest batch accepted, after compression (at most 67108864)",
           .kafka_type = k::int32,
           .broker_name = "message.max.bytes",
           .tiny = "8192",
           .huge = "7340032"}),
      number<&t::message_timestamp_after_max_ms, 0, no_maximum>(
          {.name = "message.timestamp.after.max.ms",
           .type = "ms",
           .about = "how far in the future a record's timestamp may be",
           .kafka_type = k::int64,
           .broker_name = "log.message.timestamp.after.max.ms",
           .tiny = "600000",
           .huge = "9223372036854775807"}),
      number<&t::message_timestamp_before_max_ms, 0, no_maximum>(
          {.name = "message.timestamp.before.max.ms",
           .type = "ms",
           .about = "how far in the past a record's timestamp may be",
           .kafka_type = k::int64,
           .broker_name = "log.message.timestamp.before.max.ms",
           .tiny = "600000",
           .huge = "9223372036854775807"}),
      {{.name = "message.timestamp.type",
        .type = "one of CreateTime, LogAppendTime",
        .about = "whose clock sets a record's timestamp: the producer's or the node's",
        .kafka_type = k::string,
        .broker_name = "log.message.timestamp.type",
        .tiny = "CreateTime",
        .huge = "LogAppendTime"},
       set_timestamp_type,
       show_timestamp_type},
      {{.name = "min.cleanable.dirty.ratio",
        .type = "number from 0 to 1",
        .about = "how much of a partition's closed segments is new before they are compacted again",
        .kafka_type = k::number,
        .broker_name = "log.cleaner.min.cleanable.ratio"},
       set_dirty_ratio,
       show_dirty_ratio},
      number<&t::min_compaction_lag_ms, 0, no_maximum>({.name = "min.compaction.lag.ms",
                                                        .type = "ms",
                                                        .about = "younger records are not compacted",
                                                        .kafka_type = k::int64,
                                                        .broker_name = "log.cleaner.min.compaction.lag.ms"}),
      number<&t::min_insync_replicas, 0, 32767>({.name = "min.insync.replicas",
                                                 .type = "int",
                                                 .about = "replicas that must have synced an acknowledged "
                                                          "record (0: derived from the replication factor)",
                                                 .kafka_type = k::int32,
                                                 .broker_name = "min.insync.replicas",
                                                 .tiny = "1",
                                                 .huge = "32767"}),
      fixed<off>({.name = "preallocate",
                  .type = "one of false",
                  .about = "segments grow with what is written to them",
                  .kafka_type = k::boolean,
                  .broker_name = "log.preallocate",
                  .ignored = {"true"}}),
      {{.name = remote_storage_setting,
        .type = "one of true, false",
        .about = "with a bucket: whether records are uploaded (never those of a compacted topic)",
        .kafka_type = k::boolean,
        .broker_name = {},
        .tiny = "false",
        .huge = "true"},
       set_remote_storage,
       [](const topic_config& config) { return std::string{config.remote_storage ? "true" : "false"}; }},
      number<&t::retention_bytes, -1, no_maximum>(
          {.name = "retention.bytes",
           .type = "bytes",
           .about = "a partition's size above which its oldest segments are deleted (-1: no limit)",
           .kafka_type = k::int64,
           .broker_name = "log.retention.bytes",
           .tiny = "20000",
           .huge = "1099511627776"}),
      number<&t::retention_ms, -1, no_maximum>({.name = "retention.ms",
                                                .type = "ms",
                                                .about = "the age at which a segment is deleted (-1: never)",
                                                .kafka_type = k::int64,
                                                .broker_name = "log.retention.ms",
                                                .tiny = "4000",
                                                .huge = "315360000000"}),
      // Kafka 4 wants 1 MiB at least; smaller segments let people watch retention at work.
      number<&t::segment_bytes, 16 << 10, int32_highest>(
          {.name = "segment.bytes",
           .type = "bytes",
           .about = "a new segment begins before one would exceed this size",
           .kafka_type = k::int32,
           .broker_name = "log.segment.bytes",
           .tiny = "16384",
           .huge = "2147483647"}),
      number<&t::segment_jitter_ms, 0, no_maximum>(
          {.name = "segment.jitter.ms",
           .type = "ms",
           .about = "a segment rolls up to this much before segment.ms, so that partitions do not all sync "
                    "at once",
           .kafka_type = k::int64,
           .broker_name = "log.roll.jitter.ms",
           .tiny = "1",
           .huge = "315360000000"}),
      number<&t::segment_ms, 1, no_maximum>(
          {.name = "segment.ms",
           .type = "ms",
           .about = "a new segment begins when the first batch of one is this old",
           .kafka_type = k::int64,
           .broker_name = "log.roll.ms",
           .tiny = "500",
           .huge = "315360000000"}),
      fixed<off>({.name = "unclean.leader.election.enable",
                  .type = "one of false",
                  .about = "a replica that may lack acknowledged records never leads",
                  .kafka_type = k::boolean,
                  .broker_name = "unclean.leader.election.enable",
                  .ignored = {"true"}}),
      schema_ids<&t::value_guard>(value_guard_setting,
                                  "the schema ids that values may have (empty: any value); "
                                  "`pessoa schema require` maintains it"),
  };
  return all;
}

const row* find_row(std::string_view key) {
  for (auto& r : rows())
    if (r.key.name == key) return &r;
  return nullptr;
}

const topic_config_key* find_key(std::string_view name) {
  auto* found = find_row(name);
  return found == nullptr ? nullptr : &found->key;
}

error unknown(std::string_view key) {
  std::vector<std::string_view> names;
  for (auto& r : rows())
    names.push_back(r.key.name);
  if (find_ignored_config_key(key) != nullptr)
    return {ec::invalid_config,
            std::string{key} + " is a setting of Kafka that has no effect here yet: leave it out"};
  auto text = "no topic setting is called " + pessoa::quoted(key);
  if (auto near = nearest(key, names); !near.empty()) text.append(", did you mean ").append(near).append("?");
  return {ec::invalid_config, std::move(text), error_reason::unknown_topic_setting};
}

} // namespace

const std::vector<topic_config_key>& topic_config_keys() {
  static const auto keys = [] {
    std::vector<topic_config_key> list;
    for (auto& r : rows())
      list.push_back(r.key);
    return list;
  }();
  return keys;
}

result<void> topic_config::set(std::string_view key, std::string_view value) {
  auto* found = find_row(key);
  if (found == nullptr) return unknown(key);
  return found->set(*this, key, trim_setting(value));
}

std::map<std::string, std::string> topic_config::entries() const {
  std::map<std::string, std::string> all;
  for (auto& r : rows())
    all.emplace(r.key.name, r.show(*this));
  return all;
}

result<topic_config> topic_config::from(const std::map<std::string, std::string>& entries) {
  topic_config config;
  for (auto& [key, value] : entries)
    PESSOA_CHECK(set_kafka_setting(config, key, value));
  // Kafka's way to stop the uploads of a topic.
  if (const auto stop = entries.find("remote.log.copy.disable");
      stop != entries.end() && lower_case(trim_setting(stop->second)) == "true")
    config.remote_storage = false;
  return config;
}

} // namespace pessoa
