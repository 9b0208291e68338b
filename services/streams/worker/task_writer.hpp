// A task's transactional producer: one transaction for each commit.
#pragma once

#include "client/worker/record_writer.hpp"
#include "client/worker/state_proof.hpp"
#include "services/streams/core/task.hpp"
#include "services/streams/worker/client_parts.hpp"

namespace pessoa::streams {

// After any error it must be replaced.
class task_writer {
public:
  task_writer(cluster_access& cluster, const std::string& transactional_id)
      : cluster_(cluster), writer_(cluster, transactional_id) {
    writer_.pass_on_due_times();
  }

  // Fences the task's former owner, and ends its open transaction.
  pending<bool> fence() { return writer_.fence(); }

  // From now on, the offsets of each commit note the last write to each changelog. `ids`: of those, by store.
  void prove_changelogs(const std::vector<std::string>& ids);

  // Returns the offset behind the last record of each changelog; -1 for one without records. `describe` names an input
  // record. The batch outlives the routine.
  routine<std::vector<int64_t>> commit(const commit_batch& batch, client::transaction_offsets offsets,
                                       std::function<std::string(origin)> describe);
  // Of the last record that the last commit() wrote to the changelog of this store.
  [[nodiscard]] const client::write_receipt& receipt(size_t store) const { return (*receipts_)[store]; }
  // Whether the error of commit() names the input record whose result was refused.
  [[nodiscard]] bool error_names_record() const { return error_names_record_; }

private:
  // Returns the index of the first record for which there was no room yet.
  result<size_t> append(const commit_batch& batch, size_t from,
                        const std::function<std::string(origin)>& describe);

  cluster_access& cluster_;
  client::transaction_writer writer_;
  std::shared_ptr<std::vector<client::write_receipt>>
      receipts_;                                 // the client's loop fills them before it commits
  std::vector<client::state_write> last_writes_; // by store
  bool notes_writes_ = false, error_names_record_ = false;
};

} // namespace pessoa::streams
