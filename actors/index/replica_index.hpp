// Keeps the index of a replica up with its committed log, as leader and as follower, and runs the questions to it. Thread-safe.
//
// The work is done by one job at a time, on the pool for indexes. Committed records wait a moment, so that one write takes many of
// them; a question waits only for the records that it needs.
#pragma once

#include "persistence/index/partition_index.hpp"
#include "schema/seams/clock.hpp"

#include <atomic>
#include <deque>

namespace pessoa::actors {

struct environment;

class replica_index : public std::enable_shared_from_this<replica_index> {
public:
  struct question {
    index_request what;
    persistence::lookup_context context;
    offset needed{0}; // the position that the index must have reached; it is committed
    instant deadline; // it is dropped without an answer after that
    std::function<void(result<index_answer>, offset position)> answer; // on the pool
  };

  // `wake` is called on any thread; then call on_timer() after that time.
  replica_index(const environment& env, const partition_key& key, persistence::index_kinds kinds,
                std::function<void(duration)> wake);

  [[nodiscard]] const persistence::index_kinds& kinds() const { return kinds_; }
  // The index has every record below it.
  [[nodiscard]] offset position() const { return position_.load(); }
  // Why it has stopped for now, if it has.
  [[nodiscard]] std::optional<error> failure() const;

  // The log is committed below `end`. Requires: in a follower, the truncation check of its epoch is done.
  void advance(const persistence::indexed_log& log, offset end);
  void ask(question asked);
  void on_timer();
  // Removes the entries of records that are gone.
  void sweep();
  // No further job begins.
  void close();

private:
  // Both require: mutex_ held.
  void start_job();
  void start_timer(duration delay);

  void run_job();
  result<void> fold(const persistence::indexed_log& log, offset end, bool is_new_log);
  void answer_due(const persistence::indexed_log& log, const result<void>& folded);

  const environment& env_;
  const partition_key key_;
  const persistence::index_kinds kinds_;
  const std::function<void(duration)> wake_;
  const std::shared_ptr<persistence::partition_index> index_;
  std::atomic<offset> position_{offset{0}};

  mutable std::mutex mutex_;
  persistence::indexed_log log_;
  offset committed_end_{0};
  std::deque<question> questions_;
  bool is_new_log_ = true, is_running_ = false, is_timer_set_ = false, is_closed_ = false;
  bool is_fold_due_ = false, is_sweep_due_ = false;
  std::optional<error> failure_;
  uint32_t failures_ = 0; // in a row
};

} // namespace pessoa::actors
