// How long the node takes to answer its clients' requests, in either protocol. Any thread.
#pragma once

#include "node/metrics/metrics.hpp"
#include "schema/seams/clock.hpp"

#include <array>
#include <atomic>

namespace pessoa::node {

enum class timed_request : uint8_t { produce, fetch, lookup, commit_offsets, end_transaction, other };

class request_times {
public:
  void add(timed_request kind, duration took);
  // pessoa_request_seconds. The handles must not outlive this.
  [[nodiscard]] std::vector<metric_handle> publish(metrics_registry& registry) const;

private:
  static constexpr auto bounds_us =
      std::to_array<int64_t>({100, 250, 500, 1'000, 2'500, 5'000, 10'000, 25'000, 50'000, 100'000, 250'000,
                              500'000, 1'000'000, 5'000'000});

  struct histogram {
    std::array<std::atomic<uint64_t>, bounds_us.size() + 1> counts{}; // the last is above all bounds
    std::atomic<int64_t> sum_ns{0};

    [[nodiscard]] metric_histogram read() const;
  };

  std::array<histogram, static_cast<size_t>(timed_request::other) + 1> by_kind_;
};

} // namespace pessoa::node
