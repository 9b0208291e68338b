// The offsets that this node's group coordinators have and the bucket lacks, by partition. Coordinators note their
// changes before they answer, so a status never calls an acknowledged offset saved too early. Thread-safe.
#pragma once

#include "schema/ids.hpp"
#include "schema/seams/clock.hpp"

#include <map>
#include <mutex>
#include <optional>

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
  mutable std::mutex mutex_;
  std::map<partition_id, state> partitions_;
};

} // namespace pessoa::actors
