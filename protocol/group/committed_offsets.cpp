#include "protocol/group/committed_offsets.hpp"

namespace pessoa::protocol {

void committed_offsets::store(const offset_committed& record) {
  offsets_[record.partition] = {record.next, record.epoch, record.metadata, record.at};
}

void committed_offsets::commit(const offset_committed& record, decision_queue& decisions) {
  if (const auto found = offsets_.find(record.partition);
      found != offsets_.end() && record.next < found->second.next)
    decisions.note_rewind({group_, record.partition, record.next, record.metadata});
  store(record);
}

offset_committed committed_offsets::correct_epoch(const partition_key& partition, leader_epoch epoch) {
  auto& stored = offsets_.at(partition);
  stored.epoch = epoch;
  return {group_, partition, stored.next, epoch, stored.metadata, stored.committed};
}

std::vector<group_record> committed_offsets::remove_if(const predicate& matches) {
  std::vector<group_record> out;
  std::erase_if(offsets_, [&](auto& each) {
    if (!matches(each.first, each.second.committed)) return false;
    out.emplace_back(offset_removed{group_, each.first});
    return true;
  });
  return out;
}

std::vector<fetched_offset>
committed_offsets::find(const std::optional<std::vector<partition_key>>& partitions) const {
  std::vector<fetched_offset> out;
  auto add = [&](const partition_key& partition, const entry& stored) {
    out.push_back({partition, stored.next, stored.epoch, stored.metadata});
  };
  if (!partitions) {
    for (auto& [partition, stored] : offsets_)
      add(partition, stored);
    return out;
  }
  for (auto& partition : *partitions) {
    auto found = offsets_.find(partition);
    add(partition, found != offsets_.end() ? found->second : entry{no_offset, no_epoch, {}, no_timestamp});
  }
  return out;
}

timestamp committed_offsets::oldest_commit() const {
  auto out = no_timestamp;
  for (auto& [partition, stored] : offsets_)
    if (out == no_timestamp || stored.committed < out) out = stored.committed;
  return out;
}

std::set<topic_id> committed_offsets::topics() const {
  std::set<topic_id> out;
  for (auto& [partition, stored] : offsets_)
    out.insert(partition.topic);
  return out;
}

} // namespace pessoa::protocol
