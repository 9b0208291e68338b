// The records of the topic connect.NAME: settings, the status of tasks, and positions. docs/internals/formats/connect.md
#pragma once

#include "client/worker/write_receipt.hpp"
#include "services/connect/runtime/definition.hpp"

namespace pessoa::connect {

struct task_status {
  std::string state = "starting"; // "running", "retrying" or "blocked"
  bool caught_up = false;
  std::string error, remedy; // the last ones, also after a recovery
  int64_t error_ms = 0;      // since 1970
  std::map<std::string, int64_t> gauges;

  friend bool operator==(const task_status&, const task_status&) = default;
};

// The status of what a worker does before it has tasks.
inline constexpr const char* setup_task = "setup";
// A gauge of a staged sink's task; 1 or absent.
inline constexpr const char* behind_gauge = "behind_tasks";

// The key of the worker's own request for a snapshot, followed by the name of a topic that has lost records.
inline constexpr std::string_view loss_prefix = "request/lost/";

// The key of a sink's mark for missed deletions, followed by a topic's id and a partition. It is stored like a position.
inline constexpr std::string_view deletion_mark_prefix = "began/";

// Two more such keys, followed by a topic's name: the id of the compacted topic whose keys the destination has, and the warning
// that release 0.6 has stored for a sink that went on although that topic was replaced.
inline constexpr std::string_view input_prefix = "input/", replacement_warning_prefix = "replaced/";

// Likewise, also of a source: the checksum of the `select` whose names the topic's records have shown.
inline constexpr std::string_view checked_select_prefix = "pessoa.select/";

// A connector keeps the number with which it began. With 0, it may have written topics whose ids it has not stored.
// Before 2, its `select` may have computed other results (sql::find_changed_results).
inline constexpr int32_t rules_for_replaced_inputs = 1, rules_for_whole_quotients = 2,
                         current_rules = rules_for_whole_quotients;

// Of one task of a source, to one topic.
struct last_writes {
  std::string topic_id;
  std::map<int32_t, client::write_receipt> receipts; // by partition
};

struct stored_state {
  struct reported {
    task_status status;
    int64_t offset = -1;
  };
  std::string type; // empty: no worker has started yet
  int32_t rules = 0;
  std::map<std::string, uint32_t> digest;
  std::vector<std::string> topics;
  std::map<std::string, reported> tasks;
  connect::positions positions;
  connect::positions checked_selects;             // by topic; no connector gets them
  std::map<std::string, std::string> written_ids; // by name: the topics that the positions belong to
  int32_t written_partition = 0;                  // of the record with these ids
  int64_t written_offset = -1;
  int64_t last_offset = -1;
  std::map<std::pair<int32_t, std::string>, last_writes> outputs; // by task and topic

  // Errors: invalid_config; unsupported_version, for a record of a newer release.
  result<void> apply(const client::received& record);
  // The keys of the settings that differ, joined with commas.
  [[nodiscard]] std::string differences(const definition& from) const;
  // The topics whose records have shown the names of its present `select`: a source's by name, and a sink's by their first id.
  [[nodiscard]] std::set<std::string> checked_topics(const definition& of) const;
  // Of a sink, about its present topics.
  [[nodiscard]] notes warnings() const;
};

// Requires: it has a `select`.
std::string select_checksum(const definition& of);

// A connector's name is part of its topic's.
inline constexpr size_t connector_name_bytes_max = 48;
bool is_connector_name(std::string_view name);

client::record settings_record(const definition& of, int32_t rules);
client::record status_record(const std::string& task, const task_status& status);
client::record position_record(int32_t task, const std::string& key, const std::optional<std::string>& value);
client::record written_record(int32_t task, const definition& of,
                              const std::map<std::string, std::string>& ids);
client::record output_record(int32_t task, const definition& of, const std::string& topic,
                             const last_writes& writes);
client::record output_tombstone(int32_t task, const std::string& topic);
bool is_settings_record(const client::received& record);
// Empty if the record is no position.
std::string_view position_key_of(const client::received& record);
// A task writes it to learn the end of its partition.
client::record opening_record(int32_t task);

} // namespace pessoa::connect
