#include "actors/load_meters.hpp"

namespace pessoa::actors {

std::shared_ptr<replica_meter> load_meters::open(const partition_key& key) {
  const std::lock_guard lock{mutex_};
  auto& meter = meters_[key];
  if (meter == nullptr) meter = std::make_shared<replica_meter>();
  return meter;
}

void load_meters::close(const partition_key& key) {
  const std::lock_guard lock{mutex_};
  meters_.erase(key);
}

void load_meters::add_consumed(const partition_key& key, uint64_t bytes) {
  const std::lock_guard lock{mutex_};
  if (const auto found = meters_.find(key); found != meters_.end()) found->second->consumed += bytes;
}

std::vector<protocol::replica_sample> load_meters::take_samples() {
  const auto take = [](std::atomic<uint64_t>& count) {
    return count.load(std::memory_order_relaxed) == 0 ? 0 : count.exchange(0);
  };
  std::vector<protocol::replica_sample> out;
  const std::lock_guard lock{mutex_};
  for (const auto& [key, meter] : meters_) {
    const protocol::replica_sample sample{
        key,
        {take(meter->produced), take(meter->consumed), take(meter->consumed_nearby), take(meter->replicated)},
        meter->stored};
    if (sample.stored_bytes + sample.traffic.total() > 0) out.push_back(sample);
  }
  return out;
}

uint64_t load_meters::stored_bytes(const partition_key& key) const {
  const std::lock_guard lock{mutex_};
  const auto found = meters_.find(key);
  return found != meters_.end() ? found->second->stored.load() : 0;
}

void load_meters::publish(std::shared_ptr<const load_report> report) {
  const std::lock_guard lock{mutex_};
  report_ = std::move(report);
}

std::shared_ptr<const load_report> load_meters::newest_report() const {
  const std::lock_guard lock{mutex_};
  return report_;
}

} // namespace pessoa::actors
