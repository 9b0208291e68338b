// The implementation of partition_log.hpp on segment files. It owns the parts of a log and delegates to them:
//
//   shared_log                the state that threads share, and its locks
//   recover_log, log_repair   read the directory at a start; make the log writable again
//   log_writer, log_sync      append and roll; make the frames durable
//   log_trimmer               truncation, retention and eviction
//   log_reader, verify_log    reading by offset and time; checking every byte
//   begin_rewrite             compaction
#pragma once

#include "persistence/log/log_reader.hpp"
#include "persistence/log/log_sync.hpp"
#include "persistence/log/log_trimmer.hpp"
#include "persistence/log/log_writer.hpp"
#include "persistence/log/partition_log.hpp"

namespace pessoa::persistence {

class segmented_log final : public partition_log {
public:
  segmented_log(log_directory directory, log_settings settings);
  ~segmented_log() override;

  // Requires: called once, before anything else.
  result<void> open(bool clean_stop, const journal_frames& journal, recovery_report& report);

  // -- facts ---
  [[nodiscard]] partition_key key() const override { return log_.directory.key(); }
  [[nodiscard]] const std::string& directory() const override { return log_.directory.path(); }
  [[nodiscard]] offset log_start() const override { return log_.current_state().log_start; }
  [[nodiscard]] offset local_start() const override { return log_.current_state().local_start(); }
  [[nodiscard]] timestamp evicted_time() const override;
  [[nodiscard]] offset log_end() const override { return log_.current_end(); }
  [[nodiscard]] offset durable_end() const override;
  [[nodiscard]] uint64_t generation() const override { return log_.current_state().generation; }
  [[nodiscard]] leader_epoch last_epoch() const override;
  [[nodiscard]] std::vector<epoch_start> lineage() const override;
  [[nodiscard]] producer_table producers() const override { return log_.producers.table(); }
  [[nodiscard]] uint64_t size_bytes() const override;
  [[nodiscard]] size_t segment_count() const override;
  [[nodiscard]] std::optional<error> failed() const override;
  [[nodiscard]] bool has_transactions() const override { return log_.current_state().has_transactions(); }
  [[nodiscard]] std::optional<offset> oldest_open_transaction() const override {
    return log_.producers.oldest_open();
  }

  // -- settings ---
  void apply(log_settings settings) override;
  [[nodiscard]] bool may_use_reserve() const override { return log_.current_settings().may_use_reserve; }
  [[nodiscard]] duration unsynced_max() const override;

  // -- writing ---
  result<void> write(const std::vector<frame_input>& frames) override { return writer_.write(frames); }
  bool write_to_memory(const std::vector<frame_input>& frames,
                       const std::shared_ptr<write_behind>& budget) override {
    return writer_.write_to_memory(frames, budget);
  }
  result<offset> sync() override { return writer_.sync(); }
  std::optional<offset> end_without_sync() override;
  void note_durable_in_journal(offset end) override { writer_.note_durable_in_journal(end); }
  std::function<void()> take_deferred_work() override;
  [[nodiscard]] std::vector<bytes> last_written_frames() const override {
    return writer_.last_written_frames();
  }
  std::shared_ptr<segment_sync> background_sync() override { return background_sync_; }
  result<void> checkpoint() override { return writer_.checkpoint(); }
  void release_files() override { writer_.release_files(); }

  // -- removing ---
  result<void> truncate(offset to) override { return trimmer_.truncate(to); }
  result<void> begin_anew(offset at, const producer_table& producers) override {
    return trimmer_.begin_anew(at, producers);
  }
  result<void> begin_evicted(offset at, const producer_table& producers,
                             const evicted_records& evicted) override {
    return trimmer_.begin_evicted(at, producers, evicted);
  }
  result<uint64_t> evict_before(offset start, timestamp max_time) override {
    return trimmer_.evict_before(start, max_time);
  }
  result<uint64_t> remove_before(offset start) override { return trimmer_.remove_before(start); }
  [[nodiscard]] std::optional<offset> retention_start(timestamp now, offset limit) const override;

  // -- compaction ---
  [[nodiscard]] offset compacted_end() const override;
  [[nodiscard]] compaction_backlog backlog(offset limit, timestamp written_by) const override;
  [[nodiscard]] bool roll_due(timestamp now) const override;
  result<void> roll() override;
  result<std::unique_ptr<log_rewrite>> rewrite(offset end) override;
  result<void> note_compacted(offset end) override;

  // -- reading ---
  result<read_batches> read(offset from, offset limit, size_t bytes_max) const override;
  result<read_batches> read_with_aborted(offset from, offset limit, size_t bytes_max) const override {
    return reader_.read_with_aborted(from, limit, bytes_max);
  }
  result<std::vector<aborted_range>> find_aborted(offset from, offset end) const override {
    return reader_.find_aborted(from, end);
  }
  result<std::pair<offset, transaction_table>> start_with_markers() const override {
    return reader_.start_with_markers();
  }
  result<stored_extent> measure(offset from, offset limit) const override;
  result<uint64_t> bytes_from(offset from) const override { return reader_.bytes_from(from); }
  result<std::optional<time_position>> offset_for_time(timestamp at, offset limit) const override;
  result<offset> first_appended_within(append_times times, offset from, offset limit) const override {
    return reader_.first_appended_within(times, from, limit);
  }
  result<void> verify(verify_cursor& cursor, uint64_t bytes_max, const batch_visitor& visit) const override;

private:
  shared_log log_;
  log_writer writer_{log_};
  mutable log_reader reader_{log_};
  log_trimmer trimmer_{log_, writer_, reader_};
  const std::shared_ptr<background_log_sync> background_sync_;
};

} // namespace pessoa::persistence
