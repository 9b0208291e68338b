// Makes the written frames of a log durable in its segments. Safe beside the writer; blocking.
#pragma once

#include "persistence/log/shared_log.hpp"

namespace pessoa::persistence {

// Covers everything that was written before the call, and the epochs in it. Returns the synced end. After an
// error the caller must fail the log, unless it is disk_full: that comes from the epoch file, before the sync.
result<offset> sync_segments(shared_log& log) PESSOA_EXCLUDES(log.sync_mutex, log.files_mutex, log.mutex);

// A new log gets its epoch file with its second epoch, or after require_epoch_file(). That spares its first commit two syncs.
result<void> save_epochs_if_changed(shared_log& log) PESSOA_EXCLUDES(log.mutex);
void require_epoch_file(shared_log& log) PESSOA_EXCLUDES(log.mutex);

// The commit service's handle for syncing a log behind the journal. It may outlive the log.
class background_log_sync final : public segment_sync {
public:
  explicit background_log_sync(shared_log& log) : log_(&log) {}

  result<offset> sync() override;
  void start_write_back() override;
  result<offset> synced_end() override;
  void write_deferred_snapshot();
  // Before the log is destroyed. Waits for a running sync.
  void detach();

private:
  checked_mutex mutex_; // acquired before the locks of the log
  shared_log* log_ PESSOA_GUARDED_BY(mutex_);
};

} // namespace pessoa::persistence
