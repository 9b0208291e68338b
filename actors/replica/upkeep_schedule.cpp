#include "actors/replica/upkeep_schedule.hpp"

namespace pessoa::actors {

void upkeep_schedule::request(const partition_key& key, instant due) {
  const std::lock_guard lock{mutex_};
  const auto [entry, is_new] = by_key_.try_emplace(key, due);
  if (!is_new && entry->second <= due) return;
  by_time_.erase({std::exchange(entry->second, due), key});
  by_time_.emplace(due, key);
}

void upkeep_schedule::cancel(const partition_key& key) {
  const std::lock_guard lock{mutex_};
  if (const auto entry = by_key_.extract(key)) by_time_.erase({entry.mapped(), key});
}

std::vector<partition_key> upkeep_schedule::take_due(instant now, size_t count_max) {
  const std::lock_guard lock{mutex_};
  std::vector<partition_key> out;
  while (out.size() < count_max && !by_time_.empty() && by_time_.begin()->first <= now) {
    out.push_back(by_time_.begin()->second);
    by_key_.erase(out.back());
    by_time_.erase(by_time_.begin());
  }
  return out;
}

bool upkeep_schedule::is_due_by(const partition_key& key, instant time) const {
  const std::lock_guard lock{mutex_};
  const auto found = by_key_.find(key);
  return found != by_key_.end() && found->second <= time;
}

} // namespace pessoa::actors
