#include "services/backup/tombstone_samples.hpp"

#include "schema/batch/batch_filter.hpp"

namespace pessoa::backup {

namespace {

// A batch that cannot be read is left to the restore, which reports it.
bool has_tombstone(byte_view batch) {
  auto reader = batch_reader::open(batch);
  if (!reader) return false;
  for (;;) {
    const auto next = reader->next();
    if (!next || !next->has_value()) return false;
    if (const auto& record = (*next)->record; record.key && !record.value) return true;
  }
}

} // namespace

void tombstone_samples::add(const stored_batch& batch) {
  auto& sample = delete_horizon(batch.header) ? with_horizon_ : without_horizon_;
  if (!sample && has_tombstone(batch.data)) sample = batch.header;
}

client::result<bool> tombstone_samples::have_changed(const client::backup_access& from,
                                                     const client::partition_ref& at) const {
  for (const auto& sample : {without_horizon_, with_horizon_}) {
    if (!sample) continue;
    const auto got = from.read(*at.topic, at.index, sample->base_offset.value(), 1);
    if (!got) return got.error().code == ec::offset_out_of_range ? client::result<bool>{true} : got.error();
    PESSOA_TRY(const auto there, parse_batch_header(got->data));
    if (there.base_offset != sample->base_offset || there.crc != sample->crc) return true;
  }
  return false;
}

} // namespace pessoa::backup
