// How far a queue has come in one partition. Its dispatcher changes it, and its coordinator stores it as one record.
// Format: docs/internals/formats/group-records.md.
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/base/result.hpp"
#include "schema/ids.hpp"
#include "schema/records/due_jobs.hpp"

#include <map>
#include <string>
#include <vector>

namespace pessoa {

// The settings that were given to a queue, by Kafka's names.
using share_settings = std::map<std::string, std::string>;

inline constexpr int32_t open_records_max = 10'000;
inline constexpr size_t death_reason_bytes_max = 1'000;

// Names in a queue's settings, and in the headers of its dead letters.
inline constexpr const char* dead_letter_topic_setting = "errors.deadletterqueue.topic.name";
inline constexpr const char* dead_letter_copy_setting = "errors.deadletterqueue.copy.record.enable";
namespace letter_header {
inline constexpr std::string_view prefix = "__dlq.errors.", topic = "__dlq.errors.topic",
                                  partition = "__dlq.errors.partition", offset = "__dlq.errors.offset",
                                  group = "__dlq.errors.group", deliveries = "__dlq.errors.delivery.count",
                                  message = "__dlq.errors.message", series = "__dlq.errors.series";
} // namespace letter_header

// The login that has chosen a queue's dead-letter settings (protocol/queue/letter_rights.hpp).
struct letter_chooser {
  static constexpr const char* secret = "secret"; // in place of a principal: a holder of the cluster's secret

  // Empty: it had no login, or the queue is restored, or was configured below feature level 6.
  std::string principal = {};
  std::string host = {};
  bool has_password = false;

  [[nodiscard]] bool is_known() const { return !principal.empty(); }
  friend bool operator==(const letter_chooser&, const letter_chooser&) = default;
};

enum class delivery_state : uint8_t {
  ready,
  held,
  exhausted, // it has reached the delivery limit, and its dead letter is not written yet
  rejected   // likewise, by a worker's decision
};

struct delivery_status {
  delivery_state state = delivery_state::ready;
  int16_t deliveries = 0;
  bool suspect = false; // it may be what has killed its last worker
  int64_t holder = 0;   // of a held record: a hash of its worker's id

  [[nodiscard]] bool is_dying() const { return state >= delivery_state::exhausted; }
  friend bool operator==(const delivery_status&, const delivery_status&) = default;
};

// Consecutive offsets with the same status.
struct open_run {
  offset first{0};
  int32_t count = 0;
  delivery_status status;
  friend bool operator==(const open_run&, const open_run&) = default;
};

// The idempotent producer that writes the partition's dead letters.
struct dead_letter_state {
  topic_id target;
  metadata_index chosen_at{-1}; // a node that has applied this index knows whether the target exists
  producer_id producer = no_producer;
  int32_t sequence = 0;       // of the next letter
  std::vector<offset> intent; // the dying records of the next batch, which may be written already
  bool copies = false;        // the intent was sized for letters with keys and values
  friend bool operator==(const dead_letter_state&, const dead_letter_state&) = default;
};

struct letter_range {
  offset begin{0}, end{0};
  friend bool operator==(const letter_range&, const letter_range&) = default;
};

// The dead letters in this topic below `next` have been put back, and so have those in `ranges`.
struct retry_mark {
  static constexpr size_t ranges_max = 1'000;

  topic_id topic;
  offset next{0};
  std::vector<letter_range> ranges = {}; // ascending; none touches `next` or another

  // Forgets what was retried from `end` on.
  void truncate(offset end);
  friend bool operator==(const retry_mark&, const retry_mark&) = default;
};

struct retry_state {
  static constexpr size_t marks_max = 16;

  // Its letters carry this number, so that those of an earlier queue or topic with the same name are told apart. 0: it has none.
  int64_t series = 0;
  std::vector<retry_mark> marks = {}; // the one that moved last is the last

  [[nodiscard]] offset mark_in(const topic_id& topic) const;
  [[nodiscard]] bool has_retried(const topic_id& topic, offset letter) const;
  [[nodiscard]] bool has_ranges() const;
  // Whether add() would keep the mark within ranges_max.
  [[nodiscard]] bool has_room(const topic_id& topic, letter_range retried) const;
  void add(const topic_id& topic, letter_range retried);
  void truncate(const topic_id& topic, offset end);
  // Replaces the mark of the same topic.
  void set_mark(retry_mark mark);
  friend bool operator==(const retry_state&, const retry_state&) = default;
};

struct open_counts {
  int32_t ready = 0, delayed = 0, held = 0, dying = 0; // delayed: ready, and delivered before
};

struct queue_progress {
  offset end = no_offset;            // all below it is done, except `open`; no_offset: it has no position yet
  leader_epoch end_epoch = no_epoch; // in which `end` last moved
  std::vector<open_run> open;        // ascending
  dead_letter_state letters;
  int64_t dead = 0, expired = 0; // so far; a record that is put back is no longer dead
  retry_state retries = {};
  std::optional<due_progress> timing = {}; // once its topic has had index.due

  // The first offset that is not done.
  [[nodiscard]] offset start() const;
  [[nodiscard]] int64_t open_count() const;
  [[nodiscard]] open_counts count_by_state() const;
  // For another cluster: held records are ready, and nothing refers to a leader epoch or a producer.
  [[nodiscard]] queue_progress for_restore() const;
  // Whether a seek to this position may deliver records again that have dead letters.
  [[nodiscard]] bool may_revive_letters(offset position) const;
  // After a seek. Without a time, waiting jobs below the position are dropped. With one, they stay if the position lies back,
  // or if they are due after it.
  [[nodiscard]] queue_progress moved_to(offset position, timestamp keeps_due_after = no_timestamp) const;
  friend bool operator==(const queue_progress&, const queue_progress&) = default;
};

// Refuses a seek back over dead jobs below level_with_safe_defaults.
[[nodiscard]] error seek_needs_upgrade();

std::string encode(const queue_progress& progress);
// Errors: corrupt_data, unsupported_version.
result<queue_progress> decode_queue_progress(std::string_view data);

} // namespace pessoa
