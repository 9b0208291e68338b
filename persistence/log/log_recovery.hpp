// Reads a log's directory at a start and returns what is in it (docs/internals/formats/segment.md, Recovery).
//
// After a clean stop the checkpoint says where the log ends. Otherwise the active segment is scanned, and the
// recorded durable ends are compared with what segment and journal can restore: if one is higher, records are
// lost. Anything else behind the valid frames is a torn tail, which log_repair.hpp removes.
//
// Recovery rebuilds indexes, completes removals that were recorded, and creates the first segment of a new
// log. It never writes a frame.
#pragma once

#include "persistence/log/active_scan.hpp"

namespace pessoa::persistence {

// The end of the active segment after an unclean stop.
struct unclean_tail {
  scan_result scan;
  uint64_t file_size = 0;
  std::vector<frame_input> from_journal; // continue the valid frames
};

struct recovered_log {
  bool is_new = false;
  log_state state;
  segment_list segments; // empty only after a loss
  segment_tail tail;
  offset log_end{0};
  epoch_lineage epochs;
  bool epochs_saved = true; // the next start would find the same
  bool needs_epoch_file = false;
  replayed_producers producers;
  offset durable_snapshot_end{0};
  std::optional<unclean_tail> unclean; // nullopt: the checkpoint was valid
};

// Also loads `marks`. A loss is not an error: it is in `report`, and the result describes the readable part.
// Blocking. Errors: storage_failed, disk_full, unsupported_version.
result<recovered_log> recover_log(const log_directory& directory, const log_settings& settings,
                                  bool clean_stop, const journal_frames& journal, replica_marks& marks,
                                  recovery_report& report);

} // namespace pessoa::persistence
