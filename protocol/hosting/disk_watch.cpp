#include "protocol/hosting/disk_watch.hpp"

namespace pessoa::protocol {

std::optional<node_marks> disk_watch::check(std::optional<uint64_t> free_bytes, bool refusing,
                                            const node_marks& committed, instant now) {
  if (!free_bytes && !refusing) return std::nullopt;
  auto marks = committed;
  // The margin keeps a node from rejoining in-sync sets that its next write would make it leave.
  marks.full = refusing || *free_bytes < reserve_bytes_ + (committed.full ? reserve_bytes_ / 8 : 0);
  if (marks.full || committed.full) last_full_ = now;
  marks.low = (last_full_ && now - *last_full_ < low_after_full) || *free_bytes / 2 < reserve_bytes_;
  return marks == committed ? std::nullopt : std::optional{marks};
}

} // namespace pessoa::protocol
