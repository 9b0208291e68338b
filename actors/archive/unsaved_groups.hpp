// The offsets that this node's group coordinators have and the bucket lacks, by partition. Coordinators note their
// changes before they answer, so a status never calls an acknowledged offset saved too early. Thread-safe.
#pragma once

#include "protocol/group/offset_rewind.hpp"
#include "schema/ids.hpp"
#include "schema/seams/clock.hpp"

#include <map>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

namespace pessoa::actors {

class unsaved_groups {
public:
  struct state {
    uint64_t changes = 0;                      // of offsets, so far
    leader_epoch saved_epoch = no_epoch;       // the last in which the bucket was found to have the offsets
    std::optional<instant> waiting_since = {}; // of the first change after that
    bool has_queues = false;                   // they are never saved

    [[nodiscard]] bool is_saved(leader_epoch epoch) const { return saved_epoch == epoch && !waiting_since; }
  };

  [[nodiscard]] state of(partition_id partition) const {
    const std::lock_guard lock{mutex_};
    const auto found = partitions_.find(partition);
    return found == partitions_.end() ? state{} : found->second;
  }

  void note_change(partition_id partition, instant now) {
    const std::lock_guard lock{mutex_};
    auto& known = partitions_[partition];
    ++known.changes;
    if (!known.waiting_since) known.waiting_since = now;
  }

  // A later reading does not show them if the offsets have risen again.
  void note_rewinds(partition_id partition, leader_epoch epoch,
                    std::vector<protocol::offset_rewind> rewinds) {
    constexpr size_t rewinds_max = 10'000; // nobody takes them while the bucket is out of reach
    const std::lock_guard lock{mutex_};
    auto& known = rewinds_[partition];
    if (known.epoch < epoch) known = {epoch, {}};
    for (auto& rewind : rewinds)
      if (known.epoch == epoch && known.rewinds.size() < rewinds_max)
        known.rewinds.push_back(std::move(rewind));
  }

  // Drops those of an earlier epoch, because another coordinator may have saved newer offsets since.
  std::vector<protocol::offset_rewind> take_rewinds(partition_id partition, leader_epoch epoch) {
    const std::lock_guard lock{mutex_};
    const auto found = rewinds_.find(partition);
    if (found == rewinds_.end() || found->second.epoch > epoch) return {};
    auto taken = std::move(rewinds_.extract(found).mapped());
    if (taken.epoch < epoch) return {};
    return std::move(taken.rewinds);
  }

  void note_queues(partition_id partition, bool present) {
    const std::lock_guard lock{mutex_};
    partitions_[partition].has_queues = present;
  }

  // The bucket has the offsets as they were at `read_at`, after so many changes.
  void note_saved(partition_id partition, leader_epoch epoch, uint64_t changes, instant read_at) {
    const std::lock_guard lock{mutex_};
    auto& known = partitions_[partition];
    known.saved_epoch = epoch;
    known.waiting_since = known.changes == changes ? std::nullopt : std::optional{read_at};
  }

private:
  struct rewinds_of_epoch {
    leader_epoch epoch = no_epoch;
    std::vector<protocol::offset_rewind> rewinds;
  };

  mutable std::mutex mutex_;
  std::map<partition_id, state> partitions_;
  std::map<partition_id, rewinds_of_epoch> rewinds_;
};

} // namespace pessoa::actors
