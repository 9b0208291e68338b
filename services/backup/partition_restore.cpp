#include "services/backup/partition_restore.hpp"

#include "schema/base/joined.hpp"
#include "services/backup/backup_directory.hpp"
#include "services/backup/batch_file.hpp"
#include "services/backup/restore_requests.hpp"

namespace pessoa::backup {

namespace {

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
  const auto send = [&](bytes request, int64_t end) -> client::result<void> {
    const auto size = request.size();
    const auto sent = to.restore_batches(job.topic, job.index, std::move(request));
    if (!sent && sent.error().code == ec::invalid_record)
      return with_hint(sent.error(), "delete topic " + job.topic.name + ", and restore it again");
    PESSOA_CHECK(sent);
    PESSOA_CHECK(
        progress.advance(size, end - job.saved.stable.start, job.saved.end() - job.saved.stable.start));
    return {};
  };
  // The same backup always gives the same batches, so a second run skips those of the first. It sends the last one again, so
  // that the leader compares it with the end of its log.
  restore_requests sender{0, job.committed_end, send};
  for (const auto& file : job.files)
    PESSOA_CHECK(
        read_partition_file<client::result<void>>(file.path, file.saved, [&](const stored_batch& batch) {
          return batch.header.next_offset().value() <= file.saved.start ? client::result<void>{}
                                                                        : sender.add(batch);
        }));
  PESSOA_CHECK(sender.fill_up_to(job.saved.end()));
  return sender.flush();
}

} // namespace pessoa::backup
