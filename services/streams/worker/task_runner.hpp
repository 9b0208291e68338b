// One task for as long as a worker owns it: opens it, feeds it and commits.
//
//   fence -> read the offsets -> find the changelogs' ends -> restore -> run, commit, run, commit, ...
//
// After a commit that was aborted, fenced or not answered, it drops everything in memory and opens the task again. There is no
// other recovery.
#pragma once

#include "client/worker/key_survey.hpp"
#include "services/streams/worker/description_watch.hpp"
#include "services/streams/worker/end_probe.hpp"
#include "services/streams/worker/local_state.hpp"
#include "services/streams/worker/task_report.hpp"
#include "services/streams/worker/task_writer.hpp"
#include "services/streams/worker/topic_setup.hpp"

namespace pessoa::streams {

// The worker's part that its tasks share.
struct worker_context {
  std::shared_ptr<const plan> of;
  settings options; // with a log
  std::chrono::milliseconds idle_after;
  size_t steps_per_turn;
  cluster_access& cluster;
  state_directory& directory;
  client::group_engine& group;
  task_findings& findings;
  topic_layout layout = {};
  size_t tasks = 0, stores = 0; // that it owns, and that share its memory
  metrics totals = {};
  std::map<std::string, instant> logged_at = {};
  std::map<size_t, client::key_survey> surveys = {}; // of the stages that have external inputs
  description_watch descriptions{cluster, *of};

  // At most once a minute for each subject.
  void log_sparingly(const std::string& subject, const std::string& message);
};

class task_runner {
public:
  task_runner(worker_context& worker, size_t stage, int32_t partition);

  // Works for one turn. Returns the outcome when the task has ended: after close(), or with an error that stops the worker.
  std::optional<result<void>> poll();
  // It commits what it has processed, and ends.
  void close() { closing_ = true; }

  [[nodiscard]] bool closing() const { return closing_; }
  [[nodiscard]] bool running() const { return running_; }
  [[nodiscard]] uint64_t lag() const { return lag_; }
  [[nodiscard]] const table_status& tables() const { return table_status_; }

private:
  // Everything that a failure drops.
  struct session {
    session(cluster_access& cluster, const std::string& transactional_id)
        : writer(cluster, transactional_id) {}
    task_writer writer;
    std::unique_ptr<task> core;
    std::deque<partition_reader> readers;
    std::map<size_t, end_probe> probes; // by input; for those that can become idle
    std::vector<int64_t> committed;     // offsets of the inputs; -1: none
    std::set<size_t> accepting;         // the inputs whose missed deletions the user has accepted
  };

  routine<void> live();
  routine<void> check_topics_exist();
  routine<void> serve();
  routine<void> open(session& at);
  // Null unless the input is a table that a survey can read.
  [[nodiscard]] client::key_survey* survey_of_table(size_t input) const;
  routine<void> recall_keys(size_t input, int64_t position, std::optional<client::key_mark> committed);
  routine<void> find_changelog_ends(session& at);
  routine<void> check_changelogs(session& at, const std::vector<client::group_position>& offsets);
  routine<void> restore(size_t store, client::write_receipt opening);
  routine<void> check_history(size_t store);
  result<void> start(session& at, const std::vector<client::group_position>& offsets);
  [[nodiscard]] task::limits limits() const;
  result<void> feed(session& at);
  void confirm_end(session& at, size_t input, int64_t position);
  result<void> on_read_error(session& at, size_t input, const error& why);
  result<void> on_missed_deletions(const session& at, size_t input, const client::missed_deletions& missed);
  routine<void> ensure_row_changelog();
  void resume_rows(session& at);
  result<void> reread_after(const session& at, const client::missed_deletions& missed);
  routine<void> commit(session& at);
  result<void> take_receipts(const session& at, const commit_batch& batch);
  result<void> apply_to_tables(const commit_batch& batch, const std::vector<int64_t>& ends);
  void report(const session& at, const record_counts& counts);
  void delete_consumed(const session& at);
  // Makes an error final, whatever its code.
  error fatal(error why);

  worker_context& worker_;
  const stage& stage_;
  size_t stage_index_;
  int32_t partition_;
  std::string name_; // its transactional id
  task_report report_{worker_.findings, worker_.cluster, name_, stage_index_, partition_};
  std::deque<local_state> tables_;
  bool closing_ = false, running_ = false, failed_for_good_ = false;
  uint32_t failures_ = 0; // since the last commit
  uint64_t lag_ = 0;
  std::optional<std::pair<size_t, int64_t>> out_of_range_at_, missed_deletions_at_;
  table_status table_status_;
  std::optional<int64_t> reread_from_; // the group's offset when the rows missed deletions
  uint32_t missed_deletion_rereads_ = 0;
  instant deleted_at_{};
  std::vector<int64_t> deleted_below_;
  routine<void> life_;
};

} // namespace pessoa::streams
