// The rules by which a leader continues a partition's chain of objects. docs/internals/protocols/bucket.md
//
// The *newest* object is the one that a listing shows first. The *head* is the newest one that fits the leader's log. Both
// may be null.
#pragma once

#include "protocol/archive/object_path.hpp"
#include "protocol/partition/epoch_rules.hpp"

namespace pessoa::protocol {

struct log_bounds {
  leader_epoch epoch{0};
  offset log_start{0}, local_start{0};
  offset published_start{0}; // the log start that all in-sync replicas have

  [[nodiscard]] bool has_evicted() const { return local_start > log_start; }
  friend bool operator==(const log_bounds&, const log_bounds&) = default;
};

// -- the head ---

enum class object_fit : uint8_t { no, yes, if_same_batch };

// `log_end`: as far as the log can have been uploaded.
[[nodiscard]] object_fit check_fit(const object_header& object, const log_bounds& log, offset log_end,
                                   const std::vector<epoch_begin>& lineage);
// Decides `if_same_batch`. `own`: the log's batch that has the object's last offset.
[[nodiscard]] bool has_same_batch(const object_header& object, byte_view own);
// The checksum is that of the batch's last record, which stays the same when a replica cuts the
// front off the batch or compacts it. Without that record there is none.
[[nodiscard]] batch_mark mark_of(byte_view batch);
// The next candidate for the head, after `object` did not fit. May be below the newest object's `first`.
[[nodiscard]] object_number candidate_before(const object_header& object, const log_bounds& log);

// -- the next object ---

struct chain_tip {
  const object_header* newest = nullptr;
  const object_header* head = nullptr;

  // The leader is deposed, or its log went back.
  [[nodiscard]] bool is_forked() const { return newest != head; }
  [[nodiscard]] offset uploaded_end() const { return head != nullptr ? head->end : offset{0}; }
};

// The log start that the leader takes over before it writes.
[[nodiscard]] offset inherited_start(const chain_tip& tip, const log_bounds& log);
// The bucket lacks evicted records that are still wanted.
[[nodiscard]] bool is_stuck(const chain_tip& tip, const log_bounds& log);

struct upload_terms {
  bool has_permit = false;
  timestamp now{0};
  int64_t retention_ms = -1;
};

// The header of the next object, so far without records and identity. Its `first` may still rise, see first_candidates().
// nullopt: none may be written until the log start can be published. Requires: the inherited start is taken over, and the
// chain is not stuck; for a fork, the permit and the controller's consent.
[[nodiscard]] std::optional<object_header> next_object(const chain_tip& tip, const log_bounds& log,
                                                       const upload_terms& terms);
// Whether it is worth writing even without records.
[[nodiscard]] bool has_news(const object_header& next, const chain_tip& tip);
// The last of these whose `base` is not above the start of `next` is its `first`. Empty if that is known already.
[[nodiscard]] object_path first_candidates(const object_header& next, const chain_tip& tip);
void begin_path_at(object_header& next, const object_header& first);
// Whether a leader may delete the object, now or at any later time.
[[nodiscard]] bool is_dead(object_number number, const object_header& newest);

// -- retention ---

struct retention_limits {
  int64_t ms = -1, bytes = -1; // below 0: none

  [[nodiscard]] bool any() const { return ms >= 0 || bytes >= 0; }
  friend bool operator==(const retention_limits&, const retention_limits&) = default;
};

// The end of an object, with the figures of its path up to there.
struct path_point {
  offset end{0};
  uint64_t total_bytes = 0;
  timestamp max_time = no_timestamp, max_append = no_timestamp;
};
[[nodiscard]] path_point point_of(const object_header& object);

// Whether all records up to there are beyond the limits. `total_bytes`: the head's, and the log's behind the head.
[[nodiscard]] bool has_expired(const path_point& point, const retention_limits& limits, uint64_t total_bytes,
                               timestamp now);

} // namespace pessoa::protocol
