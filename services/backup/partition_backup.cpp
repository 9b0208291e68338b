#include "services/backup/partition_backup.hpp"

#include "schema/base/joined.hpp"
#include "schema/batch/batch_filter.hpp"
#include "schema/limits.hpp"
#include "services/backup/batch_file.hpp"
#include "services/backup/tombstone_samples.hpp"

namespace pessoa::backup {

namespace {

class partition_copy {
public:
  partition_copy(const client::backup_access& from, const backup_directory& to, const partition_job& job,
                 transfer_progress& progress, file_kind kind, client::offset_range range)
      : from_(from), to_(to), job_(job), progress_(progress), kind_(kind), planned_start_(range.start),
        range_(range) {}

  // Adds to the notes and the mark of `out`.
  client::result<saved_file> run(copied_partition& out) {
    PESSOA_CHECK(choose_file());
    const bool continues_compacted = job_.settings.compacts() && file_->extent().last;
    const auto first_generation = generation_;
    PESSOA_CHECK(copy_all());
    // Compaction has passed a new tombstone, so the earlier part of the file may have values that the log has dropped.
    if (continues_compacted && met_delete_horizon_ && generation_ == first_generation) {
      PESSOA_CHECK(start_again());
      PESSOA_CHECK(copy_all());
    }
    PESSOA_CHECK(fill_up_to(range_.start, no_epoch));
    PESSOA_CHECK(file_->sync());
    add_notes(out.notes);
    out.tombstones_end = std::max(out.tombstones_end, tombstones_end_);
    return saved_file{generation_, range_.start, position(), file_->extent().bytes, file_->extent().crc32c};
  }

private:
  using steady_clock = std::chrono::steady_clock;

  static std::chrono::milliseconds since(steady_clock::time_point then) {
    return std::chrono::duration_cast<std::chrono::milliseconds>(steady_clock::now() - then);
  }

  [[nodiscard]] std::string name() const { return joined(job_.topic.name, "[", job_.index, "]"); }

  void add_notes(std::vector<std::string>& out) const {
    if (range_.start > planned_start_)
      out.push_back(joined("offsets ", job_.range.start, " to ", range_.start - 1, " of ", name(),
                           " are missing: retention or DeleteRecords removed them during the backup"));
  }

  [[nodiscard]] client::result<int64_t> find(client::log_bound bound) const {
    PESSOA_TRY(const auto found, from_.offsets({{&job_.topic, job_.index}}, bound));
    return found.at(0);
  }

  // The log start may have overtaken the file, and may lie within a batch.
  [[nodiscard]] int64_t next_to_read() const { return std::max(position(), range_.start); }

  // The offset after the file's last batch.
  [[nodiscard]] int64_t position() const {
    const auto& last = file_->extent().last;
    return last ? last->next_offset().value() : range_.start;
  }

  client::result<void> choose_file() {
    if (kind_ == file_kind::tail) {
      if (job_.earlier != nullptr && job_.earlier->tail) generation_ = job_.earlier->tail->generation + 1;
      PESSOA_CHECK(open_empty());
      return {};
    }
    if (job_.earlier != nullptr) {
      generation_ = job_.earlier->stable.generation;
      if (!has_outgrown_log(job_.earlier->stable)) {
        PESSOA_TRY(const bool continues, resume(job_.earlier->stable));
        if (continues) return {};
      }
      ++generation_;
    }
    // An interrupted run may have begun this file, at a time that is not known.
    if (!job_.settings.compacts()) {
      PESSOA_TRY(const bool continues, resume({}));
      if (continues) return {};
    }
    PESSOA_CHECK(open_empty());
    return {};
  }

  // Compaction has removed most of its records from the log, and the file would grow for ever.
  [[nodiscard]] bool has_outgrown_log(const saved_file& earlier) const {
    return job_.settings.compacts() && job_.log_bytes && earlier.bytes / 2 > *job_.log_bytes;
  }

  result<void> start_again() {
    ++generation_;
    return open_empty();
  }

  // Whether compaction has removed a tombstone from `from` on, so that the file may have a value that it has deleted.
  bool has_missed_deletions(const client::committed_batches& got, int64_t from) {
    tombstones_end_ = std::max(tombstones_end_, got.marks.tombstones_end);
    const auto missed = deletions_.check({job_.topic.name, job_.index}, from, range_.start, got.marks);
    deletions_.note_records();
    return missed.has_value();
  }

  result<void> open_empty() {
    deletions_ = {};
    PESSOA_CHECK(open());
    return file_->truncate({});
  }

  result<void> open() {
    const auto name = job_.entry.file_name(static_cast<size_t>(job_.index), generation_, kind_);
    PESSOA_TRY(file_, batch_file::open(to_.path_of(name), batch_file::mode::update));
    return {};
  }

  // Reads the file as far as it is intact, and goes on there if that includes `listed` and is a part of the log.
  client::result<bool> resume(const saved_file& listed) {
    PESSOA_CHECK(open());
    bool has_listed = listed.bytes == 0;
    tombstone_samples tombstones;
    for (;;) {
      const auto batch = file_->next();
      if (!batch && batch.error().code != ec::corrupt_data) return batch.error();
      if (!batch || !*batch) break;
      if (job_.settings.compacts()) tombstones.add(**batch);
      PESSOA_CHECK(advance(0));
      if (file_->extent().bytes == listed.bytes) has_listed = file_->extent().crc32c == listed.crc32c;
    }
    if (!has_listed) return false;
    const auto intact = file_->extent();
    if (intact.last) {
      PESSOA_TRY(const bool same, is_part_of_log(intact));
      if (!same) return false;
      PESSOA_TRY(const bool outdated, tombstones.have_changed(from_, {&job_.topic, job_.index}));
      if (outdated) return false;
    }
    PESSOA_CHECK(file_->truncate(intact));
    return true;
  }

  client::result<bool> is_part_of_log(const file_extent& copy) {
    const auto& last = *copy.last;
    const auto end = last.next_offset().value();
    if (copy.first > range_.start || end <= range_.start || end > range_.end) return false;
    // Retention has removed most of it, and the file would grow for ever.
    if (range_.start - copy.first > range_.end - range_.start) return false;
    const auto data = from_.read(job_.topic, job_.index, end - 1, 1);
    if (!data)
      return data.error().code == ec::offset_out_of_range ? client::result<bool>{false} : data.error();
    // Compaction stays below the last stable offset, which the earlier copy has reached: its first mark is below its end.
    deletions_ = client::deletion_watch::resume(0);
    if (has_missed_deletions(*data, end)) return false;
    PESSOA_TRY(const auto there, parse_batch_header(data->data));
    return there.epoch == last.epoch
           && (job_.settings.compacts() || (there.base_offset == last.base_offset && there.crc == last.crc));
  }

  // Compaction stays below the last stable offset. So a record that it has removed from one pass has its successor below the
  // last stable offset after that pass, and the copy is complete after a pass from which nothing was removed.
  client::result<void> copy_all() {
    PESSOA_CHECK(copy_range());
    const auto began = steady_clock::now();
    for (auto previous = INT64_MAX; std::exchange(met_compaction_, false);) {
      PESSOA_TRY(const auto stable, find(client::log_bound::last_stable));
      const auto backlog = stable - next_to_read();
      if (backlog >= std::exchange(previous, backlog) && since(began) >= job_.timeout)
        return with_hint({ec::timed_out, name()
                                             + " is written and compacted faster than it is copied, so the "
                                               "backup would lack keys"},
                         "raise the topic's min.compaction.lag.ms above the duration of a backup, or pause "
                         "its producers; an earlier backup in the directory is unchanged");
      range_.end = std::max(range_.end, stable);
      PESSOA_CHECK(copy_range());
    }
    return {};
  }

  client::result<void> copy_range() {
    while (next_to_read() < range_.end)
      PESSOA_CHECK(copy_more());
    return {};
  }

  client::result<void> copy_more() {
    const auto got = job_.cut != nullptr
                         ? from_.read(job_.topic, job_.index, next_to_read(), fetch_bytes_max, job_.cut->open)
                         : from_.read(job_.topic, job_.index, next_to_read(), fetch_bytes_max);
    if (!got) return got.error().code == ec::offset_out_of_range ? skip_removed(got.error()) : got.error();
    if (has_missed_deletions(*got, next_to_read())) return on_missed_deletions();
    // During a hold, compaction removes nothing in favour of a record beyond the cut.
    met_compaction_ |= got->compacted && job_.cut == nullptr;
    PESSOA_TRY(const auto batches, split_stored_batches(got->data));
    for (const auto& batch : batches) {
      if (position() >= range_.end) break;
      PESSOA_CHECK(take(batch));
    }
    PESSOA_CHECK(advance(got->data.size()));
    return {};
  }

  client::result<void> on_missed_deletions() {
    if (std::exchange(has_started_again_, true) && since(began_) >= job_.timeout)
      return with_hint(
          {ec::timed_out, "compaction removes the tombstones of " + name()
                              + " faster than it is copied, so a restore would bring deleted keys back"},
          "raise the topic's delete.retention.ms above the duration of a backup; an earlier "
          "backup in the directory is unchanged");
    PESSOA_CHECK(start_again());
    return {};
  }

  result<void> advance(uint64_t copied) {
    return progress_.advance(copied, position() - job_.range.start,
                             std::max(range_.end, job_.range.end) - job_.range.start);
  }

  client::result<void> take(const stored_batch& batch) {
    const auto& header = batch.header;
    // A fetch leaves out the gaps before its first record.
    if (job_.cut != nullptr && header.base_offset.value() >= range_.end)
      return fill_up_to(range_.end, header.epoch);
    met_delete_horizon_ |= delete_horizon(header).has_value();
    PESSOA_CHECK(fill_up_to(header.base_offset.value(), header.epoch));
    const offset next{position()};
    if (header.base_offset == next || (header.base_offset < next && !file_->extent().last)) {
      PESSOA_CHECK(file_->append(batch));
      return {};
    }
    // Compaction has joined gaps since the last batch was copied.
    if (is_gap(header) && header.base_offset < next && next < header.next_offset())
      return fill_up_to(header.next_offset().value(), header.epoch);
    return with_hint({ec::corrupt_message, joined(name(), " has changed: a batch at offset ", next,
                                                  " was expected, and one at ", header.base_offset, " came")},
                     "run the backup again");
  }

  // Retention or a deletion has overtaken the copy.
  client::result<void> skip_removed(const client::error& why) {
    PESSOA_TRY(const auto start, find(client::log_bound::start));
    if (start <= next_to_read())
      return with_hint(why, "the log has lost records meanwhile: run the backup again");
    range_.start = start;
    return {};
  }

  client::result<void> fill_up_to(int64_t end, leader_epoch epoch) {
    while (position() < end) {
      const auto gap =
          make_gap(offset{position()}, offset{std::min(end, position() + gap_offsets_max)}, epoch);
      PESSOA_CHECK(file_->append({parse_batch_header(gap).value(), gap}));
    }
    return {};
  }

  const client::backup_access& from_;
  const backup_directory& to_;
  const partition_job& job_;
  transfer_progress& progress_;
  const file_kind kind_;
  const int64_t planned_start_;
  client::offset_range range_;
  uint32_t generation_ = 0;
  std::optional<batch_file> file_;
  const steady_clock::time_point began_ = steady_clock::now();
  bool met_compaction_ = false; // in this pass
  bool met_delete_horizon_ = false;
  client::deletion_watch deletions_;
  int64_t tombstones_end_ = 0;
  bool has_started_again_ = false;
};

} // namespace

client::result<copied_partition> back_up_partition(const client::backup_access& from,
                                                   const backup_directory& to, const partition_job& job,
                                                   transfer_progress& progress) {
  copied_partition out;
  const auto copy = [&](file_kind kind, int64_t start, int64_t end) {
    return partition_copy{from, to, job, progress, kind, {start, end}}.run(out);
  };
  const auto stable_end = job.cut != nullptr ? job.cut->stable_end() : job.range.end;
  PESSOA_TRY(out.saved.stable, copy(file_kind::stable, job.range.start, stable_end));
  if (out.saved.stable.end < job.range.end) {
    PESSOA_TRY(out.saved.tail, copy(file_kind::tail, out.saved.stable.end, job.range.end));
  }
  return out;
}

} // namespace pessoa::backup
