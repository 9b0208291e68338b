// Calls between nodes on behalf of a queue (docs/internals/protocols/queues.md). A call or its answer may be lost, so the
// caller repeats it.
#pragma once

#include "schema/records/index_requests.hpp"
#include "schema/records/queue_progress.hpp"
#include "schema/records/reader_floors.hpp"

#include <variant>
#include <vector>

namespace pessoa::peer {

// -- to the queue's coordinator ---

struct claim_partition {
  partition_key partition;
  leader_epoch epoch = no_epoch; // in which the caller's node leads it
  int32_t topic_partitions = 0;
  friend bool operator==(const claim_partition&, const claim_partition&) = default;
};
struct partition_claimed {
  int64_t claim = 0;
  share_settings settings;
  std::string progress;     // encoded
  bool added_later = false; // after the queue first read the topic
  letter_chooser chooser = {};
  friend bool operator==(const partition_claimed&, const partition_claimed&) = default;
};

struct claimed_progress {
  partition_key partition;
  int64_t claim = 0;
  std::string progress = {}; // encoded; empty in a report
  friend bool operator==(const claimed_progress&, const claimed_progress&) = default;
};
struct store_progress {
  int64_t sequence = 0;
  std::vector<claimed_progress> partitions;
  friend bool operator==(const store_progress&, const store_progress&) = default;
};
struct report_workers {
  node_id node;
  int32_t workers = 0;
  std::vector<claimed_progress> partitions;
  friend bool operator==(const report_workers&, const report_workers&) = default;
};
// The answer to a store or a report.
struct claims_checked {
  std::vector<int64_t> ended;
  share_settings settings = {};
  letter_chooser chooser = {};
  friend bool operator==(const claims_checked&, const claims_checked&) = default;
};

// Without changes and `replace`, it only asks, and creates no queue.
struct configure_queue {
  share_settings changes; // an empty value restores the default
  bool replace = false;   // so does leaving a setting out
  bool validate_only = false;
  letter_chooser caller = {}; // stored if it chooses_letters(), or creates the queue

  [[nodiscard]] bool chooses_letters() const {
    return replace || changes.contains(dead_letter_topic_setting)
           || changes.contains(dead_letter_copy_setting);
  }
  friend bool operator==(const configure_queue&, const configure_queue&) = default;
};
struct queue_configured {
  share_settings settings;
  std::vector<std::string> topics; // that it has read, or that its members subscribe to
  bool is_consumer_group = false;  // the name belongs to one
  friend bool operator==(const queue_configured&, const queue_configured&) = default;
};

// -- to each coordinator, before a compaction ---

// About all its groups and queues, or about the one queue that the call names. Needs level_with_safe_defaults.
struct find_floors {
  partition_id coordinator{0}; // of the offsets topic
  std::vector<partition_key> partitions = {};
  friend bool operator==(const find_floors&, const find_floors&) = default;
};
struct floors_found {
  floors_by_partition floors;
  friend bool operator==(const floors_found&, const floors_found&) = default;
};

// -- to the leader of a partition ---

struct append_letters {
  partition_key partition;
  bytes batch;
  friend bool operator==(const append_letters&, const append_letters&) = default;
};
struct find_bounds {
  partition_key partition;
  bool confirmed =
      false; // at level_with_safe_defaults: no high watermark unless the followers confirm the leader
  friend bool operator==(const find_bounds&, const find_bounds&) = default;
};
// The answer to either. After an append it only has the end of that batch as the high watermark, if that is known.
struct partition_bounds {
  offset log_start = no_offset, high_watermark = no_offset;
  offset local_start = no_offset;
  friend bool operator==(const partition_bounds&, const partition_bounds&) = default;
};

// At level_with_safe_defaults. Reads some of the calling queue's letters from a dead-letter topic.
struct list_letters {
  partition_key partition;
  offset from{0};
  friend bool operator==(const list_letters&, const list_letters&) = default;
};
struct letters_listed {
  static constexpr size_t letters_max = 2'000;

  struct letter {
    offset at{0};
    std::string topic; // this and the rest are from its headers
    partition_id partition{0};
    offset record{0};
    int64_t series = 0;
    friend bool operator==(const letter&, const letter&) = default;
  };
  std::vector<letter> letters;
  offset next{0};
  friend bool operator==(const letters_listed&, const letters_listed&) = default;
};

// At level_with_safe_defaults. A group's coordinator asks which epoch has written a record.
struct find_record_epoch {
  partition_key partition;
  offset record{0};
  leader_epoch known_epoch = no_epoch; // a leader of another one refuses
  friend bool operator==(const find_record_epoch&, const find_record_epoch&) = default;
};
struct record_epoch {
  leader_epoch epoch = no_epoch; // no_epoch: the log has no such record
  friend bool operator==(const record_epoch&, const record_epoch&) = default;
};

// These two ask its index. The second is no queue's.
struct count_partition_jobs {
  partition_key partition;
  count_jobs what;
  friend bool operator==(const count_partition_jobs&, const count_partition_jobs&) = default;
};
struct check_partition_keys {
  partition_key partition;
  friend bool operator==(const check_partition_keys&, const check_partition_keys&) = default;
};

using queue_request = std::variant<claim_partition, store_progress, report_workers, configure_queue,
                                   append_letters, find_bounds, count_partition_jobs, check_partition_keys,
                                   find_floors, list_letters, find_record_epoch>;
using queue_answer =
    std::variant<partition_claimed, claims_checked, queue_configured, partition_bounds, job_counts_by_time,
                 misplaced_record, floors_found, letters_listed, record_epoch>;

struct queue_call {
  std::string group;
  queue_request what;
  friend bool operator==(const queue_call&, const queue_call&) = default;
};

struct queue_message {
  uint64_t process = 0, id = 0; // the caller's; an answer repeats them
  std::variant<queue_call, queue_answer, error> what;
  friend bool operator==(const queue_message&, const queue_message&) = default;
};

} // namespace pessoa::peer
