// A task's part in the reports of its worker: it keeps the task's counts, and notices when the task gets nowhere.
#pragma once

#include "client/rpc/group_engine.hpp"
#include "pessoa/streams/settings.hpp"
#include "services/streams/status/count_series.hpp"
#include "services/streams/worker/client_parts.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::streams {

// What the reporter asks a task.
class watched_task {
public:
  // It has been open for a while, so it has passed the record at which an earlier worker may have failed.
  [[nodiscard]] virtual bool works() const = 0;
  // Why it has got nowhere for longer than a failover takes, if that is so.
  [[nodiscard]] virtual std::optional<error> find_stall() const = 0;

protected:
  ~watched_task() = default;
};

// The tasks fill this in for the reporter.
struct task_findings {
  std::map<std::string, const watched_task*> tasks;    // by name
  std::map<std::string, problem_counts> latest_counts; // of the series that have changed; by id
  missing_causes latest_causes;                        // since they were last collected
  latest_records latest_times;                         // likewise
};

class task_report final : public watched_task {
public:
  // `findings` and `cluster` outlive it.
  task_report(task_findings& findings, const cluster_access& cluster, std::string name, size_t stage,
              int32_t partition);
  task_report(const task_report&) = delete;
  task_report& operator=(const task_report&) = delete;
  ~task_report();

  // The task is ready to go on from these offsets.
  void open(const std::vector<client::group_position>& offsets);
  // Adds the task's counts to the metadata of `positions`. `counted` has the events of this commit, and the missing rows and
  // results of this task.
  void begin_commit(const metrics& counted, std::vector<client::group_position>& positions);
  void end_commit();
  // The task goes back to its last commit, and tries again.
  void note_failure(const error& why);

  [[nodiscard]] bool works() const override;
  [[nodiscard]] std::optional<error> find_stall() const override;

private:
  void publish_counts();

  task_findings& findings_;
  const cluster_access& cluster_;
  std::string name_, id_suffix_;
  std::optional<count_series> series_;
  problem_counts published_;
  std::optional<instant> opened_at_, committing_since_;
  // -- since it last worked ---
  instant failing_since_{};
  uint32_t failures_ = 0;
  error last_failure_;
};

} // namespace pessoa::streams
