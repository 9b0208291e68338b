// The scan of the active segment after an unclean stop: where to begin reading, and where the valid frames
// end. It rebuilds the segment's facts and the end of its index, and does not change the segment's file.
//
// Each frame records how far the log was synced when it was written, and the index's mark how far since. The
// scan begins at the index entry at or below that end; before it only heads and their chain are verified,
// behind it every byte. The segment is read once: producers, epochs and unsynced frames come from the same
// scan.
#pragma once

#include "persistence/log/producer_replay.hpp"
#include "persistence/log/segment_tail.hpp"

#include <deque>

namespace pessoa::persistence {

// A valid frame that is not known to be synced.
struct unsynced_frame {
  frame_view view;
  uint64_t position;
  bytes batch;
};

struct scan_result {
  offset from{0}; // base offset of the first frame scanned
  walk_end end;
  std::string stop_reason;
  const char* contradiction = nullptr; // set if no crash can leave the files like this
  segment_tail tail;
  std::vector<epoch_start> epochs; // the first frame of each epoch in the scan

  // The largest ends that a frame, a header behind the damage, the index's mark or a truncation recorded.
  offset durable_end{0};
  offset synced_end{0};
  // The segment as far as it is synced, the CRC of its last frame there, and the frames behind that.
  segment_facts synced_facts;
  std::optional<uint32_t> synced_crc;
  std::deque<unsynced_frame> unsynced;
};

class active_scan {
public:
  active_scan(const partition_key& key, const log_settings& settings, const log_state& state,
              segment_list& segments, recovery_report& report)
      : key_(key), settings_(settings), state_(state), segments_(segments), report_(report) {}

  // Sets the active segment's facts to what lies before the start. Blocking.
  result<walk_start> choose_start();
  // Extends the facts by each valid frame, and applies it to `producers`. Blocking. Errors: storage_failed,
  // unsupported_version.
  result<scan_result> run(const walk_start& from, uint64_t file_size, const journal_frames& journal,
                          replayed_producers& producers);

private:
  bool read_indexed_head(const random_file& file, const index_entry& entry, frame_view& view);
  // Why a valid frame does not count; null if it does.
  const char* rejection_of(const frame_view& view, scan_result& found) const;

  const partition_key& key_;
  const log_settings& settings_;
  const log_state& state_;
  segment_list& segments_;
  recovery_report& report_;
};

} // namespace pessoa::persistence
