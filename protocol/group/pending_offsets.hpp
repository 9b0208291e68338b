// The offsets of one consumer group in open transactions. Of two commits for a partition the one accepted later wins, so
// storing an offset removes the pending ones that were accepted before it.
#pragma once

#include "protocol/group/committed_offsets.hpp"

#include <map>
#include <vector>

namespace pessoa::protocol {

class pending_offsets {
public:
  // A record from the log.
  void apply(const offset_pending& record) { offsets_[{record.partition, record.producer}] = record; }
  // These append the records of the change to `out`.
  void add(offset_pending record, std::vector<group_record>& out);
  void supersede(const partition_key& partition, std::vector<group_record>& out,
                 int64_t below_order = INT64_MAX);
  void end(producer_id producer, bool commit, committed_offsets& into, decision_queue& decisions,
           std::vector<group_record>& out);

  [[nodiscard]] bool empty() const { return offsets_.empty(); }
  [[nodiscard]] bool contains(const partition_key& partition) const;
  [[nodiscard]] std::set<partition_key> partitions() const;

private:
  std::map<std::pair<partition_key, producer_id>, offset_pending> offsets_;
};

} // namespace pessoa::protocol
