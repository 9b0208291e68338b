// The partitions that have lately taken a record with a due time, although their topic lacks index.due. Thread-safe.
#pragma once

#include "schema/ids.hpp"
#include "schema/seams/clock.hpp"

#include <atomic>
#include <map>
#include <mutex>

namespace pessoa::actors {

class stray_due_times {
public:
  void note(const partition_key& key, instant now) {
    const std::lock_guard lock{mutex_};
    if (!seen_.contains(key))
      std::erase_if(seen_, [now](const auto& entry) { return now - entry.second >= memory; });
    seen_[key] = now;
    has_any_ = true;
  }

  [[nodiscard]] bool contains(const partition_key& key, instant now) const {
    if (!has_any_) return false;
    const std::lock_guard lock{mutex_};
    const auto found = seen_.find(key);
    return found != seen_.end() && now - found->second < memory;
  }

private:
  static constexpr duration memory = std::chrono::hours{1};

  mutable std::mutex mutex_;
  std::map<partition_key, instant> seen_;
  std::atomic<bool> has_any_{false};
};

} // namespace pessoa::actors
