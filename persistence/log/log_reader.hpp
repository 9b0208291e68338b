// Reads a log by offset and by time, beside its writer. Thread-safe; partition_log.hpp has the contracts.
#pragma once

#include "persistence/log/shared_log.hpp"

#include <array>

namespace pessoa::persistence {

class log_reader {
public:
  explicit log_reader(const shared_log& log) : log_(log) {}

  result<read_batches> read(offset from, offset limit, size_t bytes_max);
  result<read_batches> read_with_aborted(offset from, offset limit, size_t bytes_max);
  result<std::vector<aborted_range>> find_aborted(offset from, offset end);
  result<std::pair<offset, transaction_table>> start_with_markers();
  result<stored_extent> measure(offset from, offset limit);
  result<uint64_t> bytes_from(offset from);
  result<std::optional<partition_log::time_position>> offset_for_time(timestamp at, offset limit);
  result<offset> first_appended_within(append_times times, offset from, offset limit);

  // After frames were removed or moved within a segment, while the files are still locked exclusively.
  void forget_positions();

private:
  struct location {
    std::shared_ptr<segment> file;
    segment_facts facts;
    uint64_t position = 0; // of a frame at or before the wanted one
    bool active = false;
  };
  struct position_hint {
    offset next{-1};
    offset base{0}; // of the segment
    uint64_t position = 0;
  };

  // Lowers `limit` to the log end. True if `from` is in the log and no record lies between the two.
  bool is_empty_range(offset from, offset& limit) const;
  result<read_batches> read_batches_from(offset from, offset limit, size_t bytes_max)
      PESSOA_REQUIRES_SHARED(log_.files_mutex);
  result<std::vector<aborted_range>> aborted_between(offset from, offset end)
      PESSOA_REQUIRES_SHARED(log_.files_mutex);
  result<location> locate(offset from) PESSOA_REQUIRES_SHARED(log_.files_mutex);
  std::optional<uint64_t> hinted(offset from, offset base);
  void hint(offset next, offset base, uint64_t position);
  void keep_few_open(const location& used);

  const shared_log& log_;
  checked_mutex mutex_; // no other lock is taken under it
  std::array<position_hint, 8> hints_ PESSOA_GUARDED_BY(mutex_);
  size_t next_hint_ PESSOA_GUARDED_BY(mutex_) = 0;
  std::vector<std::weak_ptr<segment>> open_sealed_ PESSOA_GUARDED_BY(mutex_); // the one read last is the last
};

} // namespace pessoa::persistence
