// The leader's part in a backup: the cut, and what waits during a hold.
#include "protocol/partition/partition_leader.hpp"

#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::protocol {

offset partition_leader::cleaned_by_all() const {
  // The bucket is never compacted, so it may hold the values that tombstones here delete.
  if (settings_.config.held_for_backup || local_start_ > log_start_) return offset{0};
  return in_sync_.cleaned_by_all(std::min(high_watermark_, compacted_end_));
}

offset partition_leader::compactable_end() const {
  return settings_.config.held_for_backup ? offset{0} : last_stable();
}

// The log start never passes an open transaction.
bool partition_leader::may_delete_before(offset start) const {
  if (settings_.config.held_for_backup && start > wanted_start_) {
    PESSOA_PROBE("deletion_waits_for_backup");
    return false;
  }
  return start <= last_stable();
}

partition_cut partition_leader::cut() const {
  PESSOA_ASSERT(serves(), high_watermark_, begin_);
  partition_cut out{wanted_start_, high_watermark_};
  const auto add = [&out](producer_id producer, offset first) {
    if (first < out.end) out.open.push_back({producer, first, out.end});
  };
  for (const auto& [first, producer] : transactions().open())
    add(producer, first);
  for (const auto& [first, closing] : closing_)
    add(closing.producer, first);
  return out;
}

} // namespace pessoa::protocol
