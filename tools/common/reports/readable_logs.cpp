#include "tools/common/reports/readable_logs.hpp"

#include "tools/common/reports/range_reader.hpp"

#include <thread>

namespace pessoa::cli {

client::result<readable_logs> find_readable_logs(const client::cluster& cluster,
                                                 const std::vector<client::topic_partition>& partitions,
                                                 std::chrono::milliseconds wait) {
  constexpr std::chrono::milliseconds retry_interval{50};
  PESSOA_TRY(const auto uncommitted,
             create_lone_consumer(cluster, {{"isolation.level", "read_uncommitted"}}));
  PESSOA_TRY(const auto reader, create_lone_consumer(cluster));
  // The high watermarks come first. Otherwise a plain write between the two requests would look like a transaction.
  PESSOA_TRY(const auto written, uncommitted.offsets_of(partitions));
  const auto deadline = std::chrono::steady_clock::now() + wait;
  for (;; std::this_thread::sleep_for(retry_interval)) {
    readable_logs out;
    PESSOA_TRY(out.ranges, reader.offsets_of(partitions));
    for (size_t i = 0; i < partitions.size(); ++i)
      if (out.ranges[i].end < written[i].end)
        out.blocked.push_back({partitions[i], {out.ranges[i].end, written[i].end}});
    if (out.blocked.empty() || std::chrono::steady_clock::now() >= deadline) return out;
  }
}

} // namespace pessoa::cli
