#include "services/reports/event_order.hpp"

#include <algorithm>
#include <map>

namespace pessoa::reports {

std::vector<client::node_event> event_order::merge(std::vector<client::node_event> events) {
  constexpr size_t remembered_max = 100'000;
  auto key = [](const client::node_event& e) { return std::tuple{e.index, !e.from_metadata, e.time_ms}; };
  std::stable_sort(events.begin(), events.end(), [&](auto& a, auto& b) { return key(a) < key(b); });
  std::multimap<int64_t, client::node_event> by_time; // keeps the order of equal keys
  int64_t record_time = INT64_MIN;                    // of the newest metadata record so far
  for (auto& event : events) {
    if (event.from_metadata && !returned_.emplace(event.index, event.kind, event.node).second) continue;
    if (returned_.size() > remembered_max) returned_.erase(returned_.begin());
    auto time = std::max(event.time_ms, record_time);
    if (event.from_metadata) record_time = time;
    by_time.emplace(time, std::move(event));
  }
  std::vector<client::node_event> merged;
  merged.reserve(by_time.size());
  for (auto& [time, event] : by_time)
    merged.push_back(std::move(event));
  return merged;
}

} // namespace pessoa::reports
