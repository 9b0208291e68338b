// Tells the tasks of a row_node about the joined tables, which another thread follows. Not for programs to use.
//
// That thread works in rounds: begin_round(), read every table to its present end, end_round(). A task that opens waits
// for the end of a round that began afterwards, and then refreshes all its rows. From then on it refreshes those that have
// looked up a changed key.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace pessoa::streams::detail {

// Of a join key in the joined table with this number. Digests are stored, so the function never changes.
uint64_t join_digest(size_t table, std::string_view key);

// All functions may be called from any thread.
class join_changes {
public:
  // A longer queue becomes a sweep.
  static constexpr size_t queued_keys_max = 65'536;

  // `on_round_wanted` is called on the worker's thread when a task opens, without any lock of this class. It should
  // start a round soon, and must not block.
  explicit join_changes(std::function<void()> on_round_wanted = {});

  // -- for the thread of the tables; only begin_reload() waits for a task ---

  // Before the round notes the tables' ends. A round that fails is simply begun again.
  void begin_round();
  void end_round();
  // After a joined row's columns have changed, for its old and its new join key. The tables' own lock may be held.
  void key_changed(uint64_t digest);
  // Before a table is emptied. When it returns, no function of the row_node runs until a later round has begun and ended,
  // and then all tasks sweep. Requires: the caller holds no lock that those functions or the gate take.
  void begin_reload();
  // Before set_missing_rows(): why the latest row of a joined table was left out.
  void set_missing_cause(const std::string& cause);
  [[nodiscard]] std::string missing_cause() const;
  // The rows of the joined tables that are left out as bad now. The task of partition 0 adds them to its own.
  void set_missing_rows(uint64_t count);
  [[nodiscard]] uint64_t missing_rows() const;
  // Why no round has ended for a long time; empty once one has. The worker reports that it is stalled.
  void set_stall(std::string reason);
  [[nodiscard]] std::string stall() const;

  // -- for one task ---

  class subscription {
  public:
    // `wake` is called when there is new work, from any thread; it may be empty.
    subscription(std::shared_ptr<join_changes> of, std::function<void()> wake);
    subscription(const subscription&) = delete;
    subscription& operator=(const subscription&) = delete;
    ~subscription();

    // Keeps a reload from beginning. It owns no lock if the task must wait for a round.
    [[nodiscard]] std::unique_lock<std::mutex> use_tables();
    // Whether all rows need a refresh, from the first on. If so, the queue is emptied.
    bool take_sweep();
    std::optional<uint64_t> take_key();
    // At least the number of queued keys; 1 for a wait, or for a sweep that is not taken yet.
    [[nodiscard]] size_t backlog() const;

  private:
    friend class join_changes;
    std::shared_ptr<join_changes> of_;
    std::function<void()> wake_;
    uint64_t awaited_round_ = 0;
    bool needs_sweep_ = true;
    uint64_t next_number_ = 0; // in the queue
  };

private:
  void drop_oldest();

  std::function<void()> on_round_wanted_;
  std::mutex tables_in_use_;
  mutable std::mutex mutex_; // for all that follows, and the subscriptions' members
  std::vector<subscription*> subscriptions_;
  uint64_t begun_round_ = 0, ended_round_ = 0;
  std::string missing_cause_;
  // All tasks share one queue of digests, each at its own place. A key that changes again moves to the back.
  std::map<uint64_t, uint64_t> queue_;             // by number
  std::unordered_map<uint64_t, uint64_t> numbers_; // by digest
  uint64_t next_number_ = 0;
  uint64_t missing_rows_ = 0;
  std::string stall_;
};

} // namespace pessoa::streams::detail
