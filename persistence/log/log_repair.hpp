// Makes a recovered log writable: cuts the torn tail, writes unsynced frames again, appends the frames that
// only the journal has, and syncs what a crash may have left in the page cache.
//
// It runs once, before any other thread knows the log, and never after a loss. After an error the log is not
// opened; the next start repeats the repair.
#pragma once

#include "persistence/log/log_recovery.hpp"
#include "persistence/log/log_writer.hpp"

namespace pessoa::persistence {

class log_repair {
public:
  log_repair(shared_log& log, log_writer& writer, recovery_report& report)
      : log_(log), writer_(writer), report_(report) {}

  // After an unclean stop, before finish().
  result<void> restore_tail(unclean_tail tail, const journal_frames& journal);
  // Syncs the log, and completes a recorded truncation or removal. Afterwards all of the log is durable.
  result<void> finish(bool is_new);

private:
  result<void> write_again(scan_result scan, const journal_frames& journal,
                           std::vector<frame_input>& to_append);
  result<void> check_space_for_copy(uint64_t size);
  result<void> copy_to_new_segment(offset base, std::deque<unsynced_frame> unsynced);
  result<void> continue_at_local_start();
  result<void> sync_recovered(bool is_new);
  result<void> finish_truncation();
  result<void> finish_removal();

  shared_log& log_;
  log_writer& writer_;
  recovery_report& report_;
};

} // namespace pessoa::persistence
