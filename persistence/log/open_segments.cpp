#include "persistence/log/open_segments.hpp"

#include "persistence/log/segment.hpp"

#include <algorithm>
#include <vector>

namespace pessoa::persistence {

open_segments& open_segments::of_process() {
  static open_segments all;
  return all;
}

void open_segments::make_room() {
  constexpr size_t share = 16; // of the open ones: closing one means looking at all
  if (files_ < max_) return;
  close_unused(max_ / share + 1); // where each is in use, the system's limit decides
}

void open_segments::opened(const std::shared_ptr<segment>& which) {
  std::lock_guard lock{mutex_};
  turn_.fetch_add(1, std::memory_order_relaxed);
  open_[which.get()] = which;
}

void open_segments::closed(const segment* which) {
  std::lock_guard lock{mutex_};
  open_.erase(which);
}

// Partitions are often used in turn. Then the least recently used segment is the next one needed, and plain
// LRU would close each just before its use. So the closed ones are spread over the older three quarters, and
// most segments are found open.
size_t open_segments::close_unused(size_t most) {
  std::vector<std::pair<uint64_t, std::shared_ptr<segment>>> found;
  {
    std::lock_guard lock{mutex_};
    found.reserve(open_.size());
    for (auto& [address, which] : open_)
      if (auto there = which.lock()) found.emplace_back(there->last_use(), std::move(there));
  }
  if (found.empty()) return 0;
  std::sort(found.begin(), found.end(), [](auto& a, auto& b) { return a.first < b.first; });
  auto stride = std::max<size_t>(found.size() * 3 / 4 / std::max<size_t>(most, 1), 1);
  size_t closed = 0;
  for (size_t first = 0; first < stride; ++first)
    for (size_t i = first; i < found.size(); i += stride) {
      if (closed == most) return closed;
      if (found[i].second->close_if_unused()) ++closed;
    }
  return closed;
}

} // namespace pessoa::persistence
