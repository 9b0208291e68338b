// One stage for one partition of each of its inputs. Records and time go in; commits come out. No I/O but through
// committed_state.
#pragma once

#include "services/streams/core/group_operator.hpp"
#include "services/streams/core/row_operator.hpp"
#include "services/streams/core/task_input.hpp"

#include <deque>

namespace pessoa::streams {

// Of the tables in a task, now.
struct table_status {
  uint64_t backlog = 0; // refreshes that are due
  uint64_t missing_rows = 0;
};

// The content of one transaction.
struct commit_batch {
  outbox records;
  // Where the changes of each store begin in `records`, and at the back where they end.
  std::vector<size_t> changelog_begins;
  std::vector<std::optional<int64_t>> positions; // of each input
  record_counts counts;
  table_status tables;
};

class task {
public:
  // `state` has an entry for each store of the stage, and outlives the task.
  static result<std::unique_ptr<task>> open(task_options options, const std::vector<committed_state*>& state);

  [[nodiscard]] const task_context& context() const { return context_; }
  [[nodiscard]] task_input& input(size_t index) { return inputs_[index]; }

  struct limits {
    size_t steps = 0;             // records and closed windows
    size_t uncommitted_bytes = 0; // it stops there, and needs a commit
    size_t cache_bytes = 0;
  };
  // Returns the number of steps. After an error the task must be dropped; it may commit first if intact().
  result<size_t> run(timestamp wall, const limits& limit);
  [[nodiscard]] bool intact() const { return intact_; }
  // The last run() ended at a closed gate, whose opening no event announces.
  [[nodiscard]] bool is_held() const { return is_held_; }
  // The end of all inputs is final for as long as this is set.
  void set_finishing(bool finishing) { context_.finishing = finishing; }

  [[nodiscard]] size_t uncommitted_bytes() const { return context_.out.memory() + context_.state_bytes; }
  [[nodiscard]] bool has_changes() const;
  // Before the next run(), either the batch is committed and its changes are in the committed state, or the task is dropped.
  result<commit_batch> prepare_commit();
  // For the log, by subject.
  std::map<std::string, std::string> take_warnings() { return std::exchange(context_.warnings, {}); }

  // -- tables ---
  // Null unless the stage reads a table's rows.
  [[nodiscard]] row_operator* rows() const { return rows_; }
  // One of the operators that apply the changes in this input; null if it has none.
  [[nodiscard]] const group_operator* groups_of(size_t input) const;
  [[nodiscard]] table_status tables() const;

private:
  explicit task(task_options options) : context_(std::move(options)) {}

  void build(const std::vector<committed_state*>& state);
  std::unique_ptr<stream_operator> make_operator(size_t node, time_origins& origins,
                                                 const std::map<size_t, store*>& stores);
  bool close_due(size_t& budget);
  bool step(timestamp wall);
  void trim_between_steps(size_t cache_bytes);
  size_t run_rows(timestamp wall, const limits& limit);
  bool step_rows(timestamp wall);
  void save_tables(commit_batch& batch);
  template <class Work>
  result<void> guarded(Work work);

  task_context context_;
  std::deque<store> stores_;
  std::vector<std::unique_ptr<stream_operator>> operators_; // each behind its inputs
  std::vector<timed_operator*> timed_;                      // likewise
  row_operator* rows_ = nullptr;
  std::vector<std::pair<size_t, group_operator*>> groups_; // each with the number of its input
  std::deque<task_input> inputs_;
  std::vector<std::optional<int64_t>> committed_positions_;
  bool intact_ = true; // no record is half processed
  bool is_held_ = false;
};

} // namespace pessoa::streams
