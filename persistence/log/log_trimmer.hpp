// Removes records from a log: truncation from the end, retention, DeleteRecords and eviction from the start.
// Called by the log's writer; everything blocks. partition_log.hpp has the contracts.
//
// Each decision is one durable record in the file `state` before it is carried out. After a crash the next
// start finishes it (failures R26).
#pragma once

#include "persistence/log/log_reader.hpp"
#include "persistence/log/log_writer.hpp"

namespace pessoa::persistence {

class log_trimmer {
public:
  log_trimmer(shared_log& log, log_writer& writer, log_reader& reader)
      : log_(log), writer_(writer), reader_(reader) {}

  result<void> truncate(offset to);
  result<uint64_t> remove_before(offset start);
  result<void> begin_anew(offset at, const producer_table& producers);
  result<uint64_t> evict_before(offset start, timestamp max_time);
  result<void> begin_evicted(offset at, const producer_table& producers, const evicted_records& evicted);

private:
  struct cut_point {
    size_t segment;                   // the index of the segment that becomes the active one
    segment_facts facts;              // of what stays of it
    std::optional<uint32_t> last_crc; // of the last frame that stays in it
  };

  result<cut_point> find_cut(const segment_list& segments, offset to) const;
  result<void> cut_files(offset to) PESSOA_REQUIRES(log_.sync_mutex, log_.files_mutex);
  result<void> save_producers_for_cut(const segment_list& segments, offset end);
  result<void> sync_for_eviction();
  // Makes `next` the state, and deletes the segments below its local start. Returns their bytes.
  result<uint64_t> move_start(const log_state& next);
  [[nodiscard]] error refusal_to_begin(offset at) const;
  result<log_state> save_new_start(offset at, const producer_table& producers);
  result<log_state> save_evicted_start(log_state next, const producer_table& producers,
                                       const epoch_lineage& epochs);
  error undo_new_start(const error& why);
  result<void> move_to_empty_segment(const log_state& next, const producer_table& producers,
                                     epoch_lineage epochs);
  result<void> save_markers_for_removal(offset start);

  shared_log& log_;
  log_writer& writer_;
  log_reader& reader_;
};

} // namespace pessoa::persistence
