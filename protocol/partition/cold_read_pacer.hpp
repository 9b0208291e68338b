// Limits the disk time of consumers that are far behind, so that commits do not queue behind their reads.
//
// Only while the node writes, and only for what they read beyond twice the written bytes, so that a single
// consumer still catches up. One for the node; any thread.
#pragma once

#include "schema/seams/clock.hpp"

#include <cstdint>
#include <mutex>

namespace pessoa::protocol {

struct cold_read {
  instant began, ended;
  uint64_t bytes = 0;
  uint64_t written_total = 0; // by the node, when the read ended
};

class cold_read_pacer {
public:
  static constexpr duration idle_after = std::chrono::milliseconds{100}; // without a write
  static constexpr duration pause_max = std::chrono::milliseconds{100};
  static constexpr uint64_t free_bytes_max = 64u << 20;

  // Requires: 1 to 100, before the first read. With 100 nothing pauses.
  void set_share(uint32_t percent) { percent_ = percent; }
  // When the result of the read may be sent; `read.ended` if at once.
  [[nodiscard]] instant send_at(const cold_read& read);

private:
  uint32_t percent_ = 100;
  std::mutex mutex_;
  uint64_t written_total_ = 0, free_bytes_ = 0;
  instant writing_until_{}, busy_until_{}, paid_until_{};
};

} // namespace pessoa::protocol
