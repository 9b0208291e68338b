#include "services/backup/restore_requests.hpp"

#include "schema/batch/batch_filter.hpp"

#include <utility>

namespace pessoa::backup {

client::result<void> restore_requests::add(const stored_batch& batch) {
  PESSOA_CHECK(fill_up_to(batch.header.base_offset.value()));
  return push(batch.data, batch.header.next_offset().value());
}

client::result<void> restore_requests::fill_up_to(int64_t end) {
  while (end_ < end) {
    const auto next = std::min(end, end_ + gap_offsets_max);
    PESSOA_CHECK(push(make_gap(offset{end_}, offset{next}, no_epoch), next));
  }
  return {};
}

client::result<void> restore_requests::flush() {
  if (count_ == 0) return {};
  count_ = 0;
  return send_(bytes::take(std::exchange(pending_, {})), end_);
}

client::result<void> restore_requests::push(byte_view batch, int64_t end) {
  constexpr size_t request_bytes_max = 4U << 20U;
  if (end >= skipped_below_) {
    if (count_ == restored_batches_max || pending_.size() + batch.size() > request_bytes_max)
      PESSOA_CHECK(flush());
    pending_.insert(pending_.end(), batch.begin(), batch.end());
    ++count_;
  }
  end_ = end;
  return {};
}

} // namespace pessoa::backup
