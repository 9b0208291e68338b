// Keeps the table of a replica up with its committed log, as leader and as follower, and runs a coordinator's reads.
//
// All work on the table is done by one job at a time on the storage pool. Each job holds the log's loan, so no job runs while
// the replica has the log back. Committed records wait a moment, so that one write takes many of them; a read waits only for
// the records below its `end`.
#pragma once

#include "actors/environment.hpp"
#include "actors/interfaces.hpp"
#include "actors/log_loan.hpp"

#include <functional>
#include <memory>
#include <vector>

namespace pessoa::persistence {
class folded_table;
}

namespace pessoa::actors {

struct replica_table_options {
  environment* env = nullptr;
  partition_key key;
  replica_actor replica;              // gets table_job_done
  std::function<void(duration)> wake; // then call on_timer()
};

class replica_table {
public:
  using lent_log = std::weak_ptr<persistence::partition_log>;

  explicit replica_table(replica_table_options options);

  // The log is committed below `end`. Requires: in a follower, the truncation check of its epoch is done.
  void advance(lent_log log, offset end);
  void read(lent_log log, const ptr<table_query>& query);
  void on_timer();
  // Returns an error if the replica should give way to another: its log cannot be read, or its table fails again and again.
  std::optional<error> on_job_done(table_job_done& done);
  // Closes a small table that nothing has used since the last upkeep.
  void upkeep(const lent_log& log);
  // Returns the blocking work that closes the table. Requires: the log is back; nothing is called afterwards.
  [[nodiscard]] std::function<void()> closer() const;

  // For the simulator, in which a job is a single step.
  [[nodiscard]] const partition_key& key() const { return options_.key; }
  [[nodiscard]] const persistence::folded_table& table() const { return *table_; }

private:
  void start_job();
  void start_timer(duration delay);

  replica_table_options options_;
  std::shared_ptr<persistence::folded_table> table_;
  lent_log log_;
  offset committed_end_{0}, folded_end_{0};
  std::vector<ptr<table_query>> queries_; // at most two of each coordinator
  bool running_ = false, timer_set_ = false;
  bool used_ = false;     // since the last upkeep
  uint32_t failures_ = 0; // in a row
};

} // namespace pessoa::actors
