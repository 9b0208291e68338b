// The records of one partition that a queue has admitted and not finished, and how their holds end
// (docs/internals/protocols/queues.md). Pure.
//
// Invariants: the records ascend, and lie below end(). version() rises with every change that progress() shows.
#pragma once

#include "protocol/queue/queue_config.hpp"
#include "protocol/queue/requests.hpp"

#include <span>
#include <utility>

namespace pessoa::protocol {

// Numbers of records, for metrics.
struct queue_events {
  uint64_t delivered = 0, accepted = 0, released = 0, returned = 0, lost = 0, dead = 0, expired = 0,
           deferred = 0, discarded = 0;
};

inline constexpr timestamp unread_due_time{INT64_MAX};

struct open_record {
  enum class key_state : uint8_t { unread, none, hashed, lost }; // lost: the log no longer has the record

  offset at{0};
  delivery_status status = {};
  instant due = instant::min(); // held: the end of its lock; ready: the end of its delay
  uint64_t key_hash = 0;
  timestamp not_before = unread_due_time; // by its header, in a partition with due times
  key_state key = key_state::unread;
  bool is_done = false; // until the next sweep

  // Until then its worker has not been answered, so it has no lock and cannot be acknowledged.
  [[nodiscard]] bool is_announced() const { return due != instant::max(); }
  [[nodiscard]] bool is_held_by(int64_t holder) const {
    return status.state == delivery_state::held && status.holder == holder;
  }
};

class open_records {
public:
  // Time for a worker to renew its holds at the new leader.
  static constexpr duration lock_after_claim = std::chrono::seconds{5};

  // `config` and `events` outlive it. `epoch`: of this node's leadership.
  open_records(const queue_progress& stored, leader_epoch epoch, const queue_config& config,
               queue_events& events, instant now);

  // -- the position ---
  [[nodiscard]] offset end() const { return end_; }
  // Forward, the offsets in between are done. Backward, the open records from there on are forgotten.
  void move_end(offset to);
  // Requires: at >= end().
  open_record& admit(offset at);
  // Ready records and unread offsets below it expire.
  void expire_below(offset log_start);
  void expire(open_record& record);
  // The number that have expired since the last call.
  int64_t take_expired() { return std::exchange(untold_expired_, 0); }

  // -- due times ---
  [[nodiscard]] const std::optional<due_progress>& timing() const { return timing_; }
  void begin_timing();
  // The end passes this record. It is opened, unless it has to wait for the cursor. Requires: timing().
  open_record* admit_or_defer(offset at, timestamp due);
  // Whether the cursor opens this job when it passes.
  [[nodiscard]] bool waits(const due_job& job) const;
  void pass(const due_job& job);
  // Of the `before` jobs that waited, only `left` lie at or above `floor`. The others have expired.
  void recount(offset floor, int64_t before, int64_t left);
  // A ready record is not delivered until then.
  void delay(open_record& record, instant until) { set_due(record, until); }

  // -- holds ---
  void hold(open_record& record, int64_t holder);
  // The answer that names these records is sent.
  void announce(std::span<const acquired_range> ranges, instant locked_until);
  // It will not be.
  void withdraw(std::span<const acquired_range> ranges);
  // Returns false if a part of it was refused. The other parts count.
  bool acknowledge(int64_t holder, const acknowledgement& what, instant now, duration lock,
                   bool release_is_loss);
  void return_all(int64_t holder);
  void lose_all(int64_t holder, instant now);

  // -- dying records ---
  // Their dead letters are committed, or none are wanted.
  void bury(std::span<const offset> offsets);
  [[nodiscard]] bool has_dying() const { return dying_ > 0; }
  // As its last worker gave it. It is not stored, so it may be empty.
  [[nodiscard]] std::string_view reason_of(offset dying) const;
  // A dead record is ready again, with no deliveries. Requires: it is below end(), and not open.
  void reopen(offset at);
  // A retry has passed a dead letter, so it no longer counts. `is_gone`: the log lacks its record.
  void count_retry(bool is_gone);
  void count_discard();

  // -- time ---
  // Ends locks and delays.
  void tick(instant now);
  // Perhaps too early; instant::max(): nothing waits.
  [[nodiscard]] instant next_deadline() const { return next_due_; }

  // -- facts ---
  // Removes the records that have become done. Call it before all() after a change.
  void sweep();
  std::vector<open_record>& all() { return records_; }
  [[nodiscard]] const std::vector<open_record>& all() const { return records_; }
  // From the first one at or after `first` to the last one at or before `last`.
  std::span<open_record> between(offset first, offset last);
  [[nodiscard]] bool holds_suspect(int64_t holder) const;
  // No record is held, delayed or dying.
  [[nodiscard]] bool is_at_rest() const;
  // Without the state of dead letters.
  [[nodiscard]] queue_progress progress() const;
  [[nodiscard]] size_t bytes() const { return records_.capacity() * sizeof(open_record) + reason_bytes_; }
  [[nodiscard]] uint64_t version() const { return version_; }
  void note_change() { ++version_; }

private:
  void finish(open_record& record);
  void make_ready(open_record& record, instant due);
  void make_dying(open_record& record, delivery_state cause);
  void release(open_record& record, instant now);
  void give_back(open_record& record);
  void lose(open_record& record, instant now);
  void set_due(open_record& record, instant due);
  void keep_reason(offset at, const std::string& reason);
  void forget_reason(offset at);

  const queue_config& config_;
  queue_events& events_;
  leader_epoch epoch_, end_epoch_;
  offset end_;
  int64_t dead_, expired_;
  int64_t untold_expired_ = 0;
  std::optional<due_progress> timing_;
  std::vector<open_record> records_;
  size_t dying_ = 0;
  std::map<offset, std::string> reasons_; // of dying records
  size_t reason_bytes_ = 0;
  bool has_done_ = false;
  instant next_due_ = instant::max();
  uint64_t version_ = 0;
};

} // namespace pessoa::protocol
