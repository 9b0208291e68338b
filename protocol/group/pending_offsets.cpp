#include "protocol/group/pending_offsets.hpp"

#include <algorithm>

namespace pessoa::protocol {

void pending_offsets::add(offset_pending record, std::vector<group_record>& out) {
  for (auto each = offsets_.lower_bound({record.partition, no_producer});
       each != offsets_.end() && each->first.first == record.partition; ++each)
    record.order = std::max(record.order, each->second.order + 1);
  apply(record);
  out.emplace_back(std::move(record));
}

void pending_offsets::supersede(const partition_key& partition, std::vector<group_record>& out,
                                int64_t below_order) {
  for (auto each = offsets_.lower_bound({partition, no_producer});
       each != offsets_.end() && each->first.first == partition;) {
    const auto& pending = each->second;
    if (pending.order >= below_order) {
      ++each;
      continue;
    }
    out.emplace_back(pending_offset_removed{pending.group, partition, pending.producer});
    each = offsets_.erase(each);
  }
}

void pending_offsets::end(producer_id producer, bool commit, committed_offsets& into,
                          decision_queue& decisions, std::vector<group_record>& out) {
  std::vector<offset_pending> ended;
  for (const auto& [key, pending] : offsets_)
    if (pending.producer == producer) ended.push_back(pending);
  for (const auto& pending : ended) {
    offsets_.erase({pending.partition, producer});
    out.emplace_back(pending_offset_removed{pending.group, pending.partition, producer});
    if (!commit) continue;
    supersede(pending.partition, out, pending.order);
    const offset_committed record{pending.group, pending.partition, pending.next,
                                  pending.epoch, pending.metadata,  pending.at};
    into.commit(record, decisions);
    out.emplace_back(record);
  }
}

bool pending_offsets::contains(const partition_key& partition) const {
  const auto first = offsets_.lower_bound({partition, no_producer});
  return first != offsets_.end() && first->first.first == partition;
}

std::set<partition_key> pending_offsets::partitions() const {
  std::set<partition_key> out;
  for (const auto& [key, pending] : offsets_)
    out.insert(pending.partition);
  return out;
}

} // namespace pessoa::protocol
