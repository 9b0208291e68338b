// The committed offsets of one consumer group. It does not decide which client may change them.
#pragma once

#include "protocol/group/decision_queue.hpp"
#include "protocol/group/requests.hpp"
#include "schema/records/group_records.hpp"

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace pessoa::protocol {

class committed_offsets {
public:
  explicit committed_offsets(std::string group) : group_(std::move(group)) {}

  void store(const offset_committed& record);
  // For a new record, which the caller must decide next.
  void commit(const offset_committed& record, decision_queue& decisions);
  // Returns the record of the change. Requires: the partition has an offset.
  offset_committed correct_epoch(const partition_key& partition, leader_epoch epoch);
  // Returns the records of the removal.
  using predicate = std::function<bool(const partition_key& partition, timestamp committed)>;
  std::vector<group_record> remove_if(const predicate& matches);

  // One entry for each of `partitions`, with offset -1 where nothing is committed. nullopt: all offsets.
  [[nodiscard]] std::vector<fetched_offset>
  find(const std::optional<std::vector<partition_key>>& partitions) const;
  [[nodiscard]] bool empty() const { return offsets_.empty(); }
  [[nodiscard]] size_t size() const { return offsets_.size(); }
  [[nodiscard]] timestamp oldest_commit() const; // -1: there is none
  [[nodiscard]] std::set<topic_id> topics() const;

private:
  struct entry {
    offset next;
    leader_epoch epoch;
    std::string metadata;
    timestamp committed;
  };

  std::string group_;
  std::map<partition_key, entry> offsets_;
};

} // namespace pessoa::protocol
