// One partition of a queue, on its leader's node, for one claim. Pure.
//
//   claiming -> confirming -+-> checking ---+-> serving     confirming: the followers say that this node still leads
//                           '-> positioning -'              checking: whether the log has lost what the progress has passed
//
// Once it serves, it reads for workers and writes dead letters. Its dispatcher stores its progress.
#pragma once

#include "protocol/queue/dead_letters.hpp"
#include "protocol/queue/effects.hpp"
#include "protocol/queue/record_selection.hpp"

namespace pessoa::protocol {

class queue_partition {
public:
  // `context` outlives it.
  queue_partition(const partition_key& key, const queue_cluster::leadership& led, queue_context& context)
      : key_(key), led_(led), context_(context) {}

  [[nodiscard]] int64_t claim() const { return claim_; } // 0: none yet
  [[nodiscard]] bool serves() const { return stage_ == stage::serving; }
  // The coordinator has answered its last claim with: there is no such queue.
  [[nodiscard]] bool lacks_queue() const { return lacks_queue_; }
  [[nodiscard]] const queue_cluster::leadership& leadership() const { return led_; }

  // Ignores the outcomes of tasks that are not its own.
  void on_outcome(uint64_t task, const task_outcome& outcome);
  // Starts what is due. Call it after every change, and at next_deadline().
  void advance();
  [[nodiscard]] instant next_deadline() const;

  // -- while it serves ---
  open_records& records() { return *records_; }
  // The records stay ready until hold(). Starts the reads that later requests need.
  record_selection select(selection_request asked);
  std::vector<acquired_range> hold(std::span<const offset> offsets, int64_t holder);
  // After a change of the isolation level.
  void forget_batches();
  // Stops at the first letter that has to wait: for room, or until its record is no longer dying.
  std::vector<retry_outcome> retry(const retry_request& asked);

  // -- stores ---
  [[nodiscard]] uint64_t version() const { return serves() ? records_->version() : 0; }
  [[nodiscard]] uint64_t stored_version() const { return stored_version_; }
  [[nodiscard]] queue_progress progress() const;
  void stored(uint64_t version) { stored_version_ = version; }

  // It has nothing to do without a worker.
  [[nodiscard]] bool is_at_rest() const {
    return !serves() || (records_->is_at_rest() && stored_version_ == version());
  }
  // For operators: why it cannot go on. Empty: it can.
  [[nodiscard]] const std::string& trouble() const {
    for (const auto* each : {&read_trouble_, &letter_trouble_, &due_trouble_})
      if (!each->empty()) return *each;
    return room_trouble_;
  }

private:
  [[nodiscard]] bool reads_committed() const {
    return context_.config.read_committed || context_.cluster.serves_committed_only(key_.topic);
  }
  enum class stage : uint8_t { claiming, confirming, checking, positioning, serving };
  struct running_read {
    uint64_t task = 0;
    offset from{0};
    instant began = {};
  };

  void start_stage();
  void finish_stage(const task_outcome& outcome);
  void take_claim(const peer::partition_claimed& claimed);
  void begin_serving(offset end);

  void read(offset from);
  void finish_read(const running_read& done, const task_outcome& outcome);
  void fail_read(const error& why);
  void note_room_trouble(bool waits_for_memory);
  void trim_cache();
  [[nodiscard]] instant cache_expiry() const;

  // -- queue_partition_due.cpp ---
  void begin_timing_if_set();
  void follow_due_times();
  void finish_due_task(const task_outcome& outcome);
  void move_cursor(const due_jobs& listed);
  void note_due_trouble();
  [[nodiscard]] bool has_room_for_next_job() const;
  [[nodiscard]] instant next_due_deadline() const;

  void write_letters();
  // Returns whether there is a target to write to.
  bool choose_target();
  // nullopt: the access rules allow no letters now, or the topic is deleted.
  std::optional<letter_origin> admit_letters();
  void bury_without_letters();
  void finish_letter_task(const task_outcome& outcome);
  void fail_letters(const error& why);
  void lower_mark(offset batch_end);
  // nullopt: it has to wait.
  std::optional<retry_outcome> retry_one(const retry_request::letter& letter, const retry_request& asked);

  partition_key key_;
  queue_cluster::leadership led_;
  queue_context& context_;

  stage stage_ = stage::claiming;
  uint64_t stage_task_ = 0;
  instant stage_retry_at_ = instant::min();
  int64_t claim_ = 0;
  bool added_later_ = false, lacks_queue_ = false;
  leader_epoch stored_end_epoch_ = no_epoch;
  offset high_watermark_{0}; // when the leadership was confirmed
  instant claimed_at_ = {};

  std::optional<open_records> records_;
  uint64_t stored_version_ = 0;
  size_t charged_bytes_ = 0;
  std::shared_ptr<void> records_charge_;

  batch_cache cache_;
  running_read tail_read_, back_read_; // at the end; of open records
  instant read_retry_at_ = instant::min(), cache_filled_at_ = {}, cache_used_at_ = {};
  std::string read_trouble_, room_trouble_;

  std::optional<dead_letters> letters_;
  retry_state retries_;
  uint64_t letter_task_ = 0;
  instant letter_retry_at_ = instant::min();
  duration letter_pause_{0};       // doubles with each failure in a row
  std::vector<offset> unlettered_; // dying while the queue has no dead-letter topic, as of this version
  uint64_t unlettered_version_ = 0;
  std::string letter_trouble_;

  // One question to the index runs at a time, so the cursor stands still meanwhile.
  struct due_question {
    uint64_t task = 0;
    offset end{0}, floor{0}; // when it was asked; for a count, the floor from which it counts
    int64_t waiting = 0;
  };
  due_question due_question_;
  instant due_retry_at_ = instant::min();
  offset indexed_end_{0};
  std::optional<timestamp> next_due_ =
      no_timestamp; // of the first job above the cursor; none: there is none below `indexed_end_`
  bool lacks_index_ = false, lacks_room_ = false;
  std::string due_trouble_, index_failure_;
};

} // namespace pessoa::protocol
