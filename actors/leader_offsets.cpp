#include "actors/leader_offsets.hpp"

namespace pessoa::actors {

struct leader_offsets::slot {
  std::mutex mutex;
  std::optional<readable_offsets> offsets;
};

leader_offsets::publisher::publisher(leader_offsets& all, const partition_key& key)
    : all_(all), key_(key), slot_(std::make_unique<slot>()) {
  const std::lock_guard lock{all_.mutex_};
  all_.slots_[key_] = slot_.get();
}

leader_offsets::publisher::~publisher() {
  const std::lock_guard lock{all_.mutex_};
  const auto found = all_.slots_.find(key_);
  if (found != all_.slots_.end() && found->second == slot_.get()) all_.slots_.erase(found);
}

void leader_offsets::publisher::publish(const std::optional<readable_offsets>& offsets) {
  const std::lock_guard lock{slot_->mutex};
  slot_->offsets = offsets;
}

std::optional<readable_offsets> leader_offsets::find(const partition_key& key) const {
  const std::shared_lock all{mutex_};
  const auto found = slots_.find(key);
  if (found == slots_.end()) return std::nullopt;
  const std::lock_guard lock{found->second->mutex};
  return found->second->offsets;
}

} // namespace pessoa::actors
