// Keeps the copying of moves within a node's budget. The leader and the new replica each pace their side.
//
// A transfer reserves a whole chunk before it begins, and is settled by its real size. Records that were committed
// since the move began are free: the partition's own write rate comes on top, so every move ends.
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/ids.hpp"
#include "schema/seams/clock.hpp"

#include <atomic>
#include <optional>

namespace pessoa::protocol {

// One direction of one node, shared by all its moves. Any thread.
class move_budget {
public:
  void set_rate(uint64_t bytes_per_second) { bytes_per_second_ = bytes_per_second; }
  // The size of one transfer: small enough that 16 moves each get a turn within about a second.
  [[nodiscard]] size_t chunk_bytes() const;
  // Takes the bytes, or returns them if the number is negative. Returns when they may be sent.
  instant spend(int64_t bytes, instant now);

private:
  std::atomic<uint64_t> bytes_per_second_{64u << 20};
  std::atomic<instant> free_from_{instant{}};
};

// One replica that is being added.
class move_pacer {
public:
  // `budget` must outlive it.
  explicit move_pacer(move_budget& budget) : budget_(&budget) {}

  // When the next transfer may begin. Asking again before settle() reserves nothing more.
  instant reserve(instant now);
  // The transfer had `batches`, and the leader's high watermark was this.
  void settle(byte_view batches, offset high_watermark, instant now);
  [[nodiscard]] size_t chunk_bytes() const { return budget_->chunk_bytes(); }

private:
  move_budget* budget_;
  std::optional<instant> due_;
  int64_t reserved_bytes_ = 0;
  offset high_watermark_ = no_offset;
  int64_t free_records_ = 0;
  bool last_was_free_ = false; // then the next transfer does not queue behind other moves
};

} // namespace pessoa::protocol
