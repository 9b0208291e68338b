// The offsets of the partitions that this node leads, for readers on any thread. A fetch learns from them which partitions
// have records, without a message to each.
//
// A leader publishes its offsets before it answers anything that depends on them, so they are never older than an answer.
#pragma once

#include "schema/ids.hpp"

#include <memory>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <unordered_map>

namespace pessoa::actors {

struct readable_offsets {
  leader_epoch epoch = no_epoch;
  offset log_start{0}, last_stable{0}, high_watermark{0};
  offset local_start{0}; // a fetch below it waits for the bucket
};

class leader_offsets {
  struct slot;

public:
  // A leader's entry, for as long as it lives. It replaces that of an earlier leader.
  class publisher {
  public:
    publisher(leader_offsets& all, const partition_key& key);
    ~publisher();
    publisher(const publisher&) = delete;
    publisher& operator=(const publisher&) = delete;

    // nullopt: the leader does not serve consumers now.
    void publish(const std::optional<readable_offsets>& offsets);

  private:
    leader_offsets& all_;
    partition_key key_;
    std::unique_ptr<slot> slot_;
  };

  // nullopt: only the leader can tell.
  [[nodiscard]] std::optional<readable_offsets> find(const partition_key& key) const;

private:
  mutable std::shared_mutex mutex_;
  std::unordered_map<partition_key, slot*> slots_;
};

} // namespace pessoa::actors
