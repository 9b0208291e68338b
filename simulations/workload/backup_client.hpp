// Backs up the transactions' topics and the trimmed log again and again, with the client's own cut, hold and reads. Some
// backups are abandoned as by a crash, and some are restored.
#pragma once

#include "client/backup/backup_hold.hpp"
#include "simulations/check/backup_check.hpp"

namespace pessoa::sim {

// Requires: the process has ended before this goes.
class backup_client {
public:
  backup_client(client_process& in, const history& past, transaction_history& transactions)
      : process_(in), past_(past), transactions_(transactions), trimmed_(in) {}

  void start(); // inside the loop
  // It completes one more backup.
  void stop();
  [[nodiscard]] bool finished() const { return finished_; }
  [[nodiscard]] bool has_completed() const { return completed_ > 0; }
  // After the last backup: lets the world run until no node knows a hold, and fails it if that takes too long.
  static void await_end_of_holds(world& of);

private:
  struct backup {
    backup_check check;
    std::shared_ptr<client::backup_hold> hold;
    client::cluster_cut cut = {};
    std::map<place, saved_log> logs = {};
  };
  // Each ends the backup after a failure.
  kj::Promise<void> take_cut(backup& run);
  kj::Promise<void> copy(backup& run, size_t topic, size_t partition);
  kj::Promise<void> conclude(backup& run);
  void go_on();
  [[nodiscard]] random_source& random() const { return process_.of().random().workload; }

  client_process& process_;
  const history& past_;
  transaction_history& transactions_;
  trimmed_log trimmed_;
  uint64_t completed_ = 0;
  std::optional<uint64_t> completed_at_stop_;
  bool finished_ = false;
};

} // namespace pessoa::sim
