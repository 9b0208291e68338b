#include "protocol/partition/move_pacer.hpp"

#include "schema/batch/record_batch.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::protocol {

namespace {

// An unused budget is kept for so long, which makes up for late timers.
constexpr duration burst_max = std::chrono::milliseconds{100};

int64_t offsets_in(byte_view batches) {
  int64_t count = 0;
  while (!batches.empty()) {
    auto header = parse_batch_header(batches);
    if (!header || header->size() > batches.size()) break;
    count += int64_t{header->last_offset_delta} + 1;
    batches = batches.subspan(header->size());
  }
  return count;
}

} // namespace

size_t move_budget::chunk_bytes() const {
  return std::clamp<uint64_t>(bytes_per_second_ / 16, 1u << 10, 1u << 20);
}

instant move_budget::spend(int64_t bytes, instant now) {
  const auto span = std::chrono::duration_cast<duration>(
      std::chrono::duration<double>{static_cast<double>(bytes) / static_cast<double>(bytes_per_second_)});
  auto before = free_from_.load();
  instant begin;
  do {
    begin = std::max(before, now - burst_max);
  } while (!free_from_.compare_exchange_weak(before, begin + span));
  return begin;
}

instant move_pacer::reserve(instant now) {
  if (due_) return *due_;
  reserved_bytes_ = last_was_free_ ? 0 : static_cast<int64_t>(chunk_bytes());
  due_ = last_was_free_ ? now : budget_->spend(reserved_bytes_, now);
  return *due_;
}

void move_pacer::settle(byte_view batches, offset high_watermark, instant now) {
  if (high_watermark_ != no_offset && high_watermark > high_watermark_)
    free_records_ += high_watermark - high_watermark_;
  high_watermark_ = std::max(high_watermark_, high_watermark);
  const auto records = offsets_in(batches);
  const auto free = std::clamp<int64_t>(records, 0, free_records_);
  free_records_ -= free;
  if (records > 0) last_was_free_ = free == records;
  const auto paid = records > 0 ? static_cast<int64_t>(batches.size()) * (records - free) / records : 0;
  budget_->spend(paid - std::exchange(reserved_bytes_, 0), now);
  due_.reset();
}

} // namespace pessoa::protocol
