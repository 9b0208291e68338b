#include "node/metrics/request_times.hpp"

#include <algorithm>
#include <ranges>

namespace pessoa::node {

void request_times::add(timed_request kind, duration took) {
  auto& [counts, sum_ns] = by_kind_.at(static_cast<size_t>(kind));
  const auto micros = std::chrono::ceil<std::chrono::microseconds>(took).count();
  const auto bucket = std::ranges::lower_bound(bounds_us, micros) - bounds_us.begin();
  counts.at(static_cast<size_t>(bucket)).fetch_add(1, std::memory_order_relaxed);
  sum_ns.fetch_add(took.count(), std::memory_order_relaxed);
}

metric_histogram request_times::histogram::read() const {
  metric_histogram out{.cumulative = {}, .count = 0, .sum = static_cast<double>(sum_ns.load()) / 1e9};
  for (const auto& [bound_us, count] : std::views::zip(bounds_us, counts)) {
    out.count += count.load();
    out.cumulative.emplace_back(static_cast<double>(bound_us) / 1e6, out.count);
  }
  out.count += counts.back().load();
  return out;
}

std::vector<metric_handle> request_times::publish(metrics_registry& registry) const {
  constexpr std::array names{"produce", "fetch", "lookup", "commit_offsets", "end_transaction", "other"};
  static_assert(names.size() == std::tuple_size_v<decltype(by_kind_)>);
  std::vector<metric_handle> out;
  for (const auto& [name, times] : std::views::zip(names, by_kind_))
    out.push_back(registry.histogram("pessoa_request_seconds",
                                     "Time from reading a client's request to having its response.",
                                     {{"request", name}}, [of = &times] { return of->read(); }));
  return out;
}

} // namespace pessoa::node
