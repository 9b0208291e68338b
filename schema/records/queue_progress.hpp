// How far a queue has come in one partition. Its dispatcher changes it, and its coordinator stores it as one record.
// Format: docs/internals/formats/group-records.md.
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/base/result.hpp"
#include "schema/ids.hpp"

#include <map>
#include <string>
#include <vector>

namespace pessoa {

// The settings that were given to a queue, by Kafka's names.
using share_settings = std::map<std::string, std::string>;

inline constexpr int32_t open_records_max = 10'000;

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

struct queue_progress {
  offset end = no_offset;            // all below it is done, except `open`; no_offset: it has no position yet
  leader_epoch end_epoch = no_epoch; // in which `end` last moved
  std::vector<open_run> open;        // ascending
  dead_letter_state letters;
  int64_t dead = 0, expired = 0; // so far

  // The first offset that is not done.
  [[nodiscard]] offset start() const { return open.empty() ? end : open.front().first; }
  [[nodiscard]] int64_t open_count() const;
  friend bool operator==(const queue_progress&, const queue_progress&) = default;
};

std::string encode(const queue_progress& progress);
// Errors: corrupt_data, unsupported_version.
result<queue_progress> decode_queue_progress(std::string_view data);

} // namespace pessoa
