#include "protocol/partition/cold_read_pacer.hpp"

#include <algorithm>

namespace pessoa::protocol {

instant cold_read_pacer::send_at(const cold_read& read) {
  constexpr duration pause_min = std::chrono::milliseconds{1}; // shorter ones add up
  std::lock_guard lock{mutex_};
  if (read.written_total > written_total_) {
    free_bytes_ = std::min(free_bytes_max, free_bytes_ + 2 * (read.written_total - written_total_));
    written_total_ = read.written_total;
    writing_until_ = read.ended + idle_after;
  }
  // Reads that overlap share their time.
  const auto began = std::min(std::max(read.began, busy_until_), read.ended);
  busy_until_ = std::max(busy_until_, read.ended);
  if (free_bytes_ >= read.bytes) {
    free_bytes_ -= read.bytes;
    return read.ended;
  }
  if (read.ended >= writing_until_ || percent_ == 100) return read.ended;
  const auto cost = (read.ended - began) * 100 / percent_;
  paid_until_ = std::min(std::max(paid_until_, began) + cost, read.ended + pause_max);
  return paid_until_ - read.ended < pause_min ? read.ended : paid_until_;
}

} // namespace pessoa::protocol
