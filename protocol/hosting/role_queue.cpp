#include "protocol/hosting/role_queue.hpp"

#include <algorithm>

namespace pessoa::protocol {

void role_queue::add(const partition_key& key, duration since_last_write, bool leads) {
  const auto idle = std::clamp(since_last_write, duration{0}, idle_after) / std::chrono::seconds{1};
  const rank wanted{static_cast<int32_t>(idle), !leads};
  const auto [known, is_new] = ranks_.try_emplace(key, wanted);
  if (!is_new) {
    if (known->second <= wanted) return;
    order_.erase({known->second, key});
    known->second = wanted;
  }
  order_.emplace(wanted, key);
}

void role_queue::prioritize(const partition_key& key) {
  if (const auto known = ranks_.find(key); known != ranks_.end())
    add(key, duration{0}, !known->second.follows);
}

void role_queue::remove(const partition_key& key) {
  if (const auto known = ranks_.extract(key)) order_.erase({known.mapped(), key});
}

std::vector<partition_key> role_queue::take(size_t count) {
  std::vector<partition_key> out;
  while (out.size() < count && !empty()) {
    out.push_back(order_.begin()->second);
    remove(out.back());
  }
  return out;
}

} // namespace pessoa::protocol
