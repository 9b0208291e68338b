// A topic's settings, under Kafka's names. Every key has a type, a range, a default and a sentence; an
// unknown key is an error that names the nearest known one. Settings that Kafka has and that have no
// effect here are in schema/kafka_topic_config.hpp.
#pragma once

#include "schema/base/printable.hpp"
#include "schema/base/result.hpp"
#include "schema/compaction_request.hpp"
#include "schema/ids.hpp"
#include "schema/schema_guard.hpp"
#include "schema/topic_ownership.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa {

// Removal of old records: whole segments, or all but the newest record of each key, or both, or neither.
enum class cleanup_policy : uint8_t { remove, compact, compact_and_remove, none };

enum class timestamp_type : uint8_t { create_time, log_append_time };

inline constexpr std::string_view index_keys_setting = "index.keys", index_due_setting = "index.due",
                                  keys_unchecked_setting = "index.keys.unchecked";

inline constexpr std::string_view more_partitions_setting = "allow.more.partitions";

[[nodiscard]] inline bool is_index_setting(std::string_view name) {
  return name.starts_with("index.keys") || name.starts_with("index.due");
}

inline constexpr int64_t max_compaction_lag_default_ms = 7LL * 24 * 3600 * 1000;

struct topic_config {
  cleanup_policy cleanup = cleanup_policy::remove;
  int64_t retention_ms = -1;                   // -1: for ever
  int64_t retention_bytes = -1;                // per partition; -1: no limit
  int64_t segment_bytes = 1ll << 30;           // a segment is rolled before it would exceed this
  int64_t segment_ms = 7ll * 24 * 3600 * 1000; // or when its first batch is older than this,
  int64_t segment_jitter_ms = 0;               // less a share of this, another for each segment
  int64_t max_message_bytes = (1 << 20) + 12;  // of one batch, compressed as it comes; Kafka's default
  timestamp_type message_timestamp_type = timestamp_type::create_time;
  int64_t message_timestamp_before_max_ms = INT64_MAX;  // how far in the past a record's time may lie
  int64_t message_timestamp_after_max_ms = 3600 * 1000; // how far in the future
  int32_t min_insync_replicas = 0;                      // 0: follows the number of replicas
  bool leader_acks = false;                             // acks=1 waits for the leader alone, as in Kafka
  // So many records, and for so long, may be acknowledged from memory before they are synced; 1: none.
  int64_t flush_messages = 1;
  int64_t flush_ms = 1000;
  // Of a compacted topic:
  double min_cleanable_dirty_ratio = 0.5; // so much of a partition is new before it is compacted again ...
  int64_t max_compaction_lag_ms = max_compaction_lag_default_ms; // ... or a replaced value has to be gone
  int64_t min_compaction_lag_ms = 0;                             // younger records stay
  // A record without a value stays that long after compaction has first seen it.
  int64_t delete_retention_ms = 24ll * 3600 * 1000;
  bool allows_more_partitions = false; // although it has records
  // Clients' keys and values must be null, or begin with one of these schema ids.
  std::optional<schema_guard> key_guard = {}, value_guard = {};
  std::string leader_rack = {}; // its replicas lead if they can; empty: the nodes' --leader-rack
  // With a bucket: whether records are uploaded, and how long they stay on the disks as well. -1: no limit; -2: as retention.
  bool remote_storage = true;
  int64_t local_retention_ms = 6ll * 3600 * 1000;
  int64_t local_retention_bytes = -2;
  // Every replica keeps an index of the records by key, or by the time at which they are due.
  bool index_keys = false, index_due = false;
  int64_t index_due_max_ms = 366ll * 24 * 3600 * 1000;
  // The metadata index since which older records are still to be checked for misplaced keys; -1: they have been.
  int64_t index_keys_unchecked = -1;
  // Not a setting. With index.keys, the number of partitions, which can then no longer change.
  int32_t partitions = 0;
  // Not a setting. The topic has no delete.retention.ms of its own, so a tombstone also stays until all groups have passed it.
  bool waits_for_groups = false;
  // Not a setting. The topic belongs to coordinators.
  bool is_internal = false;
  // Not a setting. The topic is the schema store, whose readers must all see the same records, for ever.
  bool holds_schemas = false;
  // Not a setting. Transactions must end on a full disk, because retention waits for them.
  bool may_use_reserve = false;
  // Not a setting. A backup is still to copy the topic, so compaction and DeleteRecords wait.
  bool held_for_backup = false;
  // Not a setting.
  topic_ownership ownership = {};
  // Not a setting. With an owner, the topic's name, for the leader's refusals.
  std::string owned_name = {};
  // Not a setting.
  compaction_request compaction = {};

  [[nodiscard]] bool compacts() const {
    return cleanup == cleanup_policy::compact || cleanup == cleanup_policy::compact_and_remove;
  }
  // The time within which a replaced value leaves all files.
  [[nodiscard]] int64_t erasure_ms() const { return std::max(max_compaction_lag_ms, min_compaction_lag_ms); }
  // A segment stays open for so long, a closed one waits so long for its round, and so does the journal for its purge. The last
  // third is for the work itself, and for copies that are made from the log. A long min.compaction.lag.ms leaves no time to share.
  [[nodiscard]] int64_t erasure_step_ms() const {
    return std::max({(erasure_ms() - min_compaction_lag_ms) / 3, erasure_ms() / 50, int64_t{1}});
  }
  // The default yields to a longer minimum.
  [[nodiscard]] bool has_contrary_lags() const {
    return min_compaction_lag_ms > max_compaction_lag_ms
           && max_compaction_lag_ms != max_compaction_lag_default_ms;
  }
  // Whether records are acknowledged before they are synced. Never where compaction could take away an older record of a key
  // for a newer one that a power cut then takes.
  // Nor with an index, because lost offsets are used again.
  [[nodiscard]] bool syncs_later() const {
    return flush_messages > 1 && flush_ms > 0 && !compacts() && !is_indexed();
  }
  [[nodiscard]] bool is_indexed() const { return index_keys || index_due; }
  void note_partitions(size_t count) { partitions = index_keys ? static_cast<int32_t>(count) : 0; }
  void note_ownership(const std::string& topic, const topic_ownership& present) {
    ownership = present;
    owned_name = present.owner.empty() ? "" : topic;
  }
  // By retention.
  [[nodiscard]] bool removes() const {
    return cleanup == cleanup_policy::remove || cleanup == cleanup_policy::compact_and_remove;
  }

  // Whether new records go to the cluster's bucket, if it has one; and whether they then leave the disks.
  [[nodiscard]] bool uploads() const { return remote_storage && !compacts() && !is_internal; }
  [[nodiscard]] bool evicts() const { return uploads() && !holds_schemas && !is_indexed(); }

  // Sets one key from its text. Errors: invalid_config, with the nearest known key or the allowed range.
  result<void> set(std::string_view key, std::string_view value);
  // All keys with their current values as text, in order of name.
  [[nodiscard]] std::map<std::string, std::string> entries() const;

  // Of stored settings, which may be any that set_kafka_setting() takes.
  static result<topic_config> from(const std::map<std::string, std::string>& entries);
  friend bool operator==(const topic_config&, const topic_config&) = default;
};

// The type of a setting, in Kafka's numbers (ConfigType).
enum class config_type : int8_t { boolean = 1, string = 2, int32 = 3, int64 = 5, number = 6, list = 7 };

// A row of the table in topic_config.cpp. Help, checks, Kafka's answers, the simulator and the document for Kafka's users
// are made from it.
struct topic_config_key {
  std::string_view name;
  std::string_view type;  // for people: "ms", "bytes", "int", "one of CreateTime, LogAppendTime"
  std::string_view about; // one sentence
  config_type kafka_type;
  std::string_view broker_name; // the same setting of Kafka's brokers, which is the default of its topics
  // The ends between which simulated topics draw it, beside the default; empty: they do not.
  std::string_view tiny{}, huge{};
  // Kafka's values that have no effect here and lose nothing: accepted from Kafka's clients.
  std::vector<std::string_view> ignored{};
  int32_t level = 0; // the feature level that it needs
};
// In order of name.
const std::vector<topic_config_key>& topic_config_keys();

// `text` is [a-zA-Z0-9._-]{1,249} and neither "." nor "..". The error quotes it, escaped and cut.
result<void> check_topic_name(std::string_view text);
// The candidate nearest to `word`, the first of equals: within 3 edits (or a third of its length, if that is more), a
// swap of neighbours being one edit, and with at least half of its letters right. Empty if none: for "did you mean".
std::string nearest(std::string_view word, const std::vector<std::string_view>& candidates);

} // namespace pessoa
