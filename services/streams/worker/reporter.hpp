// Leaves a worker's statement, condition, errors and counts in the cluster (services/streams/status/).
//
// It works beside the tasks, and never holds them up or fails them. Only the worker's end waits for it, for a few seconds.
#pragma once

#include "services/streams/status/application_reports.hpp"
#include "services/streams/worker/task_report.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::streams {

class reporter {
public:
  // `cluster` and `group` outlive it. `options` have a log.
  reporter(cluster_access& cluster, const client::group_engine& group, std::string application,
           reported_statement statement, settings options);

  [[nodiscard]] task_findings& findings() { return findings_; }
  [[nodiscard]] bool was_member() const { return !member_.empty(); }

  // When the worker is about to join. `home` is the topic APP.topology.
  void start(const client::known_topic& home);
  // After the tasks' turns in each step.
  void poll();
  // The reports drop the rows that they have quoted so far. A last error with the remedy of `unquoted` gets its message.
  void forget_rows(const error& unquoted);
  // The worker has begun to end. It may be called again, also with an error of the last commits.
  void note_end(const std::optional<error>& failure);
  // Ends when all is stored, or cannot be stored in time. Requires: note_end().
  routine<void> finish();

private:
  void observe();
  void change_state(condition state, const std::optional<error>& cause = {});
  [[nodiscard]] bool has_news() const;
  routine<void> keep_reporting();
  routine<void> report();
  void collect_forgetting(application_reports& stored, std::vector<client::record>& records) const;
  std::vector<client::record> collect_counts(const application_reports& stored);

  cluster_access& cluster_;
  const client::group_engine& group_;
  std::string application_;
  reported_statement statement_;
  settings options_;
  client::topic_info home_;
  task_findings findings_;

  // -- to be stored ---
  std::string member_; // the latest id
  instant member_since_{};
  worker_report own_;
  std::optional<reported_error> unwritten_error_;
  std::optional<reported_error> unquoted_;
  uint64_t version_ = 1; // rises with each change of the above
  bool has_failure_ = false;
  bool has_worked_ = false;

  // -- stored ---
  std::string written_member_;
  uint64_t written_version_ = 0;
  std::map<std::string, problem_counts> unconfirmed_counts_;
  instant counts_due_{};
  bool is_refused_ = false; // for a cause that does not end by itself
  std::optional<routine<void>> life_;
};

} // namespace pessoa::streams
