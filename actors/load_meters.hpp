// The traffic and the size of each replica of this node, and the newest report about them. Thread-safe.
#pragma once

#include "protocol/load/load_averages.hpp"

#include <atomic>
#include <map>
#include <memory>
#include <mutex>

namespace pessoa::actors {

// Bytes, as in traffic_of. The traffic is that since the last sample.
struct replica_meter {
  std::atomic<uint64_t> produced{0}, consumed{0}, consumed_nearby{0}, replicated{0};
  std::atomic<uint64_t> stored{0}; // grows with each append, and each upkeep corrects it
  std::atomic<instant> last_write{instant::min()};
};

class load_meters {
public:
  // Makes it if it is missing. Never null.
  [[nodiscard]] std::shared_ptr<replica_meter> open(const partition_key& key);
  void close(const partition_key& key);
  // Does nothing after close().
  void add_consumed(const partition_key& key, uint64_t bytes);

  // Of the replicas with traffic or records, by key. Their traffic begins again at 0.
  [[nodiscard]] std::vector<protocol::replica_sample> take_samples();
  [[nodiscard]] uint64_t stored_bytes(const partition_key& key) const; // 0 without a meter

  void publish(std::shared_ptr<const load_report> report);
  [[nodiscard]] std::shared_ptr<const load_report> newest_report() const; // null before the first

private:
  mutable std::mutex mutex_;
  std::map<partition_key, std::shared_ptr<replica_meter>> meters_;
  std::shared_ptr<const load_report> report_;
};

} // namespace pessoa::actors
