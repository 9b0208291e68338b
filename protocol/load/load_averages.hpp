// Makes a node's reports of load from the counters of its replicas.
//
// An average is exponential, so the averages of all nodes add up to that of a partition, wherever it was led. For that, a node
// keeps the average of a replica that has left until it has faded.
#pragma once

#include "protocol/load/load_settings.hpp"
#include "schema/records/load_reports.hpp"

#include <algorithm>
#include <map>
#include <span>

namespace pessoa::protocol {

struct replica_sample {
  partition_key key;
  traffic_of<uint64_t> traffic; // since the last sample
  uint64_t stored_bytes = 0;
};

class load_averages {
public:
  // `samples` ascend by key, and may leave out empty replicas. Requires: `elapsed` is above 0.
  [[nodiscard]] load_report make_report(node_figures node, std::span<const replica_sample> samples,
                                        duration elapsed, const load_settings& settings);

private:
  std::map<partition_key, traffic_of<double>> averages_; // only of partitions with traffic
};

// Keeps the `count` busiest entries and the `count` largest, the busiest first.
template <class Entry>
void keep_heaviest(std::vector<Entry>& entries, size_t count) {
  const auto traffic = [](const Entry& each) {
    return std::max(each.load.recent.total(), each.load.average.total());
  };
  const auto size = [](const Entry& each) { return each.load.stored_bytes; };
  std::ranges::stable_sort(entries, std::greater{}, [&](const Entry& each) {
    return std::pair{traffic(each), size(each)};
  });
  if (entries.size() <= 2 * count) return;
  std::ranges::stable_sort(std::span{entries}.subspan(count), std::greater{}, size);
  entries.resize(2 * count);
}

} // namespace pessoa::protocol
