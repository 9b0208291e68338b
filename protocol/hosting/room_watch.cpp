#include "protocol/hosting/room_watch.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

constexpr duration room_pause_min = std::chrono::seconds{1};
constexpr duration room_pause_max = std::chrono::minutes{1};
// Producers wait, and nothing is written that a round would make a small object of.
constexpr duration room_pause_when_full = std::chrono::seconds{2};
constexpr uint64_t room_step_bytes_min = 64U << 10U;

} // namespace

std::optional<uint64_t> room_watch::check(const disk_space& space, instant now) {
  const auto wanted = std::max(space.total_bytes / 10, 4 * space.reserve_bytes);
  if (space.free_bytes >= wanted) {
    last_round_.reset();
    return std::nullopt;
  }
  most_free_ = std::max(most_free_, space.free_bytes);
  const auto usable = most_free_ - std::min(most_free_, space.reserve_bytes);
  const bool shrinks = most_free_ - space.free_bytes >= std::max(usable / 4, room_step_bytes_min);
  const bool full = space.refusing || space.free_bytes <= space.reserve_bytes;
  if (!last_round_ || shrinks)
    pause_ = room_pause_min;
  else if (now - *last_round_ >= (full ? std::min(pause_, room_pause_when_full) : pause_))
    pause_ = std::min(2 * pause_, room_pause_max);
  else
    return std::nullopt;
  last_round_ = now;
  most_free_ = space.free_bytes;
  return wanted - space.free_bytes;
}

std::vector<partition_key> logs_to_evict(std::vector<log_size> logs, uint64_t shortage) {
  std::ranges::sort(logs, [](const log_size& a, const log_size& b) {
    return a.bytes != b.bytes ? a.bytes > b.bytes : a.key < b.key;
  });
  std::vector<partition_key> out;
  uint64_t sum = 0;
  for (const auto& log : logs) {
    if (sum >= shortage || log.bytes == 0) break;
    out.push_back(log.key);
    sum += log.bytes;
  }
  return out;
}

} // namespace pessoa::protocol
