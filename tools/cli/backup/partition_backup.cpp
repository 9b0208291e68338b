#include "tools/cli/backup/partition_backup.hpp"

#include "schema/base/joined.hpp"
#include "schema/batch/batch_filter.hpp"
#include "schema/limits.hpp"
#include "tools/cli/backup/batch_file.hpp"

namespace pessoa::cli {

namespace {

class partition_copy {
public:
  partition_copy(const client::backup_access& from, const backup_directory& to, const partition_job& job)
      : from_(from), to_(to), job_(job), range_(job.range) {}

  client::result<saved_partition> run() {
    PESSOA_CHECK(choose_file());
    while (position() < range_.end)
      PESSOA_CHECK(copy_more());
    PESSOA_CHECK(file_->sync());
    return saved_partition{generation_, range_.start, position(), file_->extent().bytes,
                           file_->extent().crc32c};
  }

private:
  // The next offset to copy.
  [[nodiscard]] int64_t position() const {
    const auto& last = file_->extent().last;
    return last ? last->next_offset().value() : range_.start;
  }

  client::result<void> choose_file() {
    if (job_.earlier != nullptr) {
      generation_ = job_.earlier->generation;
      if (job_.earlier_is_recent) {
        PESSOA_TRY(const bool continues, resume(*job_.earlier));
        if (continues) return {};
      }
      ++generation_;
    }
    // An interrupted run may have begun this file, at a time that is not known.
    if (!job_.compacted) {
      PESSOA_TRY(const bool continues, resume({}));
      if (continues) return {};
    }
    PESSOA_CHECK(open());
    PESSOA_CHECK(file_->truncate({}));
    return {};
  }

  result<void> open() {
    const auto name = job_.entry.file_name(static_cast<size_t>(job_.index), generation_);
    PESSOA_TRY(file_, batch_file::open(to_.path_of(name), batch_file::mode::update));
    return {};
  }

  // Reads the file as far as it is intact, and goes on there if that includes `listed` and is a part of the log.
  client::result<bool> resume(const saved_partition& listed) {
    PESSOA_CHECK(open());
    bool has_listed = listed.bytes == 0;
    for (;;) {
      const auto batch = file_->next();
      if (!batch && batch.error().code != ec::corrupt_data) return batch.error();
      if (!batch || !*batch) break;
      if (file_->extent().bytes == listed.bytes) has_listed = file_->extent().crc32c == listed.crc32c;
    }
    if (!has_listed) return false;
    const auto intact = file_->extent();
    if (intact.last) {
      PESSOA_TRY(const bool same, is_part_of_log(intact));
      if (!same) return false;
    }
    PESSOA_CHECK(file_->truncate(intact));
    return true;
  }

  client::result<bool> is_part_of_log(const file_extent& copy) const {
    const auto& last = *copy.last;
    const auto end = last.next_offset().value();
    if (copy.first > range_.start || end <= range_.start || end > range_.end) return false;
    // Retention has removed most of it, and the file would grow for ever.
    if (range_.start - copy.first > range_.end - range_.start) return false;
    const auto data = from_.read(job_.topic, job_.index, end - 1, 1);
    if (!data)
      return data.error().code == ec::offset_out_of_range ? client::result<bool>{false} : data.error();
    PESSOA_TRY(const auto there, parse_batch_header(*data));
    return there.epoch == last.epoch
           && (job_.compacted || (there.base_offset == last.base_offset && there.crc == last.crc));
  }

  client::result<void> copy_more() {
    const auto data = from_.read(job_.topic, job_.index, position(), fetch_bytes_max);
    if (!data)
      return data.error().code == ec::offset_out_of_range ? skip_removed(data.error()) : data.error();
    PESSOA_TRY(const auto batches, split_stored_batches(*data));
    for (const auto& batch : batches) {
      if (position() >= range_.end) break;
      PESSOA_CHECK(take(batch));
    }
    job_.copied(data->size());
    return {};
  }

  client::result<void> take(const stored_batch& batch) {
    const auto& header = batch.header;
    // A fetch leaves out the gaps before its first record.
    PESSOA_CHECK(fill_up_to(header.base_offset.value(), header.epoch));
    const offset next{position()};
    if (header.base_offset == next || (header.base_offset < next && !file_->extent().last)) {
      PESSOA_CHECK(file_->append(batch));
      return {};
    }
    // Compaction has joined gaps since the last batch was copied.
    if (is_gap(header) && header.base_offset < next && next < header.next_offset())
      return fill_up_to(header.next_offset().value(), header.epoch);
    return with_hint(
        {ec::corrupt_message, joined(job_.topic.name, "[", job_.index, "] has changed: a batch at offset ",
                                     next, " was expected, and one at ", header.base_offset, " came")},
        "run the backup again");
  }

  // Retention or a deletion has overtaken the copy.
  client::result<void> skip_removed(const client::error& why) {
    PESSOA_TRY(const auto ranges, from_.ranges(job_.topic));
    const auto start = ranges.at(static_cast<size_t>(job_.index)).start;
    if (start <= position())
      return with_hint(why, "the log has lost records meanwhile: run the backup again");
    range_.start = start;
    return fill_up_to(start, no_epoch);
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
  client::offset_range range_;
  uint32_t generation_ = 0;
  std::optional<batch_file> file_;
};

} // namespace

client::result<saved_partition> back_up_partition(const client::backup_access& from,
                                                  const backup_directory& to, const partition_job& job) {
  return partition_copy{from, to, job}.run();
}

} // namespace pessoa::cli
