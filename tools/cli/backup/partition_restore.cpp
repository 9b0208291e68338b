#include "tools/cli/backup/partition_restore.hpp"

#include "schema/base/joined.hpp"
#include "schema/batch/batch_filter.hpp"
#include "tools/cli/backup/backup_directory.hpp"
#include "tools/cli/backup/batch_file.hpp"

namespace pessoa::cli {

namespace {

constexpr size_t restore_request_bytes = 4u << 20;

// Gives `take` the batches of the file that the manifest names, and then compares checksum and offsets with it.
template <class Result, class Take>
Result read_partition_file(const std::string& path, const saved_file& saved, Take take) {
  PESSOA_TRY(auto file, batch_file::open(path, batch_file::mode::read));
  const auto& read = file.extent();
  while (read.bytes < saved.bytes) {
    PESSOA_TRY(const auto batch, file.next());
    if (!batch)
      return error{ec::corrupt_data,
                   joined(path, " is cut short: it has ", read.bytes, " of ", saved.bytes, " bytes")};
    PESSOA_CHECK(take(*batch));
  }
  const bool covers = read.last ? read.first <= saved.start && read.last->next_offset() == offset{saved.end}
                                : saved.start == saved.end;
  if (read.bytes != saved.bytes || read.crc32c != saved.crc32c || !covers)
    return error{ec::corrupt_data, path + " does not match the checksum and offsets in the manifest"};
  return {};
}

// Collects batches into requests. The same backup always gives the same batches, so a second run can skip those of the first.
class batch_sender {
public:
  batch_sender(const client::backup_access& to, const restore_job& job, transfer_progress& progress)
      : to_(to), job_(job), progress_(progress) {}

  client::result<void> add(const stored_batch& batch) {
    PESSOA_CHECK(fill_up_to(batch.header.base_offset.value()));
    return push(batch.data, batch.header.next_offset().value());
  }

  // A log has no holes, so gap batches stand for the offsets below the first record.
  client::result<void> fill_up_to(int64_t end) {
    while (end_ < end) {
      const auto next = std::min(end, end_ + gap_offsets_max);
      PESSOA_CHECK(push(make_gap(offset{end_}, offset{next}, no_epoch), next));
    }
    return {};
  }

  client::result<void> flush() {
    if (count_ == 0) return {};
    const auto size = pending_.size();
    count_ = 0;
    const auto sent = to_.restore_batches(job_.topic, job_.index, bytes::take(std::exchange(pending_, {})));
    if (!sent && sent.error().code == ec::invalid_record)
      return with_hint(sent.error(), "delete topic " + job_.topic.name + ", and restore it again");
    PESSOA_CHECK(sent);
    PESSOA_CHECK(
        progress_.advance(size, end_ - job_.saved.stable.start, job_.saved.end() - job_.saved.stable.start));
    return {};
  }

private:
  client::result<void> push(byte_view batch, int64_t end) {
    end_ = end;
    // The last batch of an earlier run is sent again, so that the leader compares it with the end of its log.
    if (end < job_.committed_end) return {};
    if (count_ == restored_batches_max || pending_.size() + batch.size() > restore_request_bytes)
      PESSOA_CHECK(flush());
    pending_.insert(pending_.end(), batch.begin(), batch.end());
    ++count_;
    return {};
  }

  const client::backup_access& to_;
  const restore_job& job_;
  transfer_progress& progress_;
  std::vector<uint8_t> pending_;
  size_t count_ = 0;
  int64_t end_ = 0;
};

} // namespace

result<void> verify_partition_file(const partition_file& file, transfer_progress& progress) {
  const auto& saved = file.saved;
  return read_partition_file<result<void>>(file.path, saved, [&](const stored_batch& batch) {
    return progress.advance(0, batch.header.next_offset().value() - saved.start, saved.end - saved.start);
  });
}

result<void> read_partition_values(const partition_file& file,
                                   const std::function<result<void>(std::string_view)>& take) {
  return read_partition_file<result<void>>(
      file.path, file.saved, [&](const stored_batch& batch) -> result<void> {
        PESSOA_TRY(auto reader, batch_reader::open(batch.data));
        for (;;) {
          PESSOA_TRY(const auto next, reader.next());
          if (!next) return {};
          PESSOA_CHECK(take(as_text(next->record.value.value_or(byte_view{}))));
        }
      });
}

client::result<void> restore_partition(const client::backup_access& to, const restore_job& job,
                                       transfer_progress& progress) {
  batch_sender sender{to, job, progress};
  for (const auto& file : job.files)
    PESSOA_CHECK(
        read_partition_file<client::result<void>>(file.path, file.saved, [&](const stored_batch& batch) {
          return batch.header.next_offset().value() <= file.saved.start ? client::result<void>{}
                                                                        : sender.add(batch);
        }));
  PESSOA_CHECK(sender.fill_up_to(job.saved.end()));
  return sender.flush();
}

} // namespace pessoa::cli
