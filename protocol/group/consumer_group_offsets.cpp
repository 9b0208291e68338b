// How far a group has come.
#include "protocol/group/consumer_group.hpp"

#include <algorithm>

namespace pessoa::protocol {

void consumer_group::commit(request_id id, const commit_offsets& asked, const context& at) {
  offsets_committed out;
  if (auto refused = check_member(asked, at); refused != group_error::none) {
    out.offsets.assign(asked.offsets.size(), refused);
    bool is_unknown = refused == group_error::unknown_member_id || refused == group_error::fenced_instance_id;
    return is_unknown ? at.out.answer_proven(id, std::move(out)) : at.out.answer(id, std::move(out));
  }
  std::vector<group_record> records;
  for (auto& offset : asked.offsets) {
    out.offsets.push_back(check_commit(offset, asked, at));
    if (out.offsets.back() != group_error::none) continue;
    offsets_[offset.partition] = {offset.next, offset.epoch, offset.metadata, at.wall};
    records.push_back(
        offset_committed{id_, offset.partition, offset.next, offset.epoch, offset.metadata, at.wall});
  }
  if (!records.empty()) at.out.decide(std::move(records));
  at.out.answer(id, std::move(out));
}

group_error consumer_group::check_member(const commit_offsets& asked, const context& at) {
  bool by_hand = asked.generation < 0 && asked.who.member.empty() && !asked.who.instance;
  // While the group has members, only they may commit.
  if (by_hand && has_members()) return group_error::unknown_member_id;
  if (by_hand) return group_error::none;
  // Slower than a newer commit of the same member, which it must not undo.
  constexpr auto too_slow = group_error::rebalance_in_progress;
  if (!reconciled_.empty()) {
    if (auto why = reconciled_.check(asked.who, asked.generation); why != group_error::none) return why;
    return reconciled_.may_commit(asked.who.member, at.connection) ? group_error::none : too_slow;
  }
  if (auto why = check(asked.who); why != group_error::none) return why;
  auto& who = members_.at(asked.who.member);
  if (!is_current(who, asked.generation)) return group_error::illegal_generation;
  if (phase_ == phase::assigning) return group_error::rebalance_in_progress;
  if (at.connection < who.committed_on) return too_slow;
  who.committed_on = at.connection;
  renew(who, at.now);
  return group_error::none;
}

group_error consumer_group::check_commit(const offset_to_commit& what, const commit_offsets& asked,
                                         const context& at) const {
  if (what.metadata.size() > at.settings.offset_metadata_bytes_max)
    return group_error::offset_metadata_too_large;
  if (!reconciled_.empty())
    return reconciled_.belongs_to_another(what.partition, asked.who.member) ? group_error::illegal_generation
                                                                            : group_error::none;
  auto found = owners_.find({what.topic, what.partition.index.value()});
  // A member that has slept through a change would put the partition back for its new owner, or undo the
  // commits of one that has left since.
  if (found != owners_.end() && found->second.member != asked.who.member)
    return group_error::illegal_generation;
  return group_error::none;
}

void consumer_group::fetch(request_id id, const fetch_offsets& asked, const context& at) const {
  offsets_fetched out;
  // A member that was told of a change later than it happened would begin at an old place.
  if (!reconciled_.empty() && !asked.member.empty())
    out.error = reconciled_.check({asked.member, {}}, asked.epoch);
  if (out.error != group_error::none) return at.out.answer_proven(id, std::move(out));
  auto tell = [&](const partition_key& partition, const stored_offset& stored) {
    out.offsets.push_back({partition, stored.next, stored.epoch, stored.metadata});
  };
  if (!asked.partitions) {
    for (auto& [partition, stored] : offsets_)
      tell(partition, stored);
  } else {
    for (auto& partition : *asked.partitions) {
      auto found = offsets_.find(partition);
      if (found != offsets_.end())
        tell(partition, found->second);
      else
        out.offsets.push_back({partition, no_offset, no_epoch, {}});
    }
  }
  // A deposed coordinator would send the group back to where it was long ago (failures G13).
  at.out.answer_proven(id, std::move(out));
}

void consumer_group::remove(request_id id, const delete_offsets& asked, const context& at) {
  offsets_deleted out;
  std::vector<group_record> records;
  for (auto& [topic, partition] : asked.partitions) {
    auto first = owners_.lower_bound({topic, INT32_MIN});
    bool in_use = (first != owners_.end() && first->first.first == topic) || reconciled_.wants(topic);
    out.partitions.push_back(in_use ? group_error::group_subscribed_to_topic : group_error::none);
    if (!in_use && offsets_.erase(partition) > 0) records.push_back(offset_removed{id_, partition});
  }
  if (!records.empty()) at.out.decide(std::move(records));
  at.out.answer(id, std::move(out));
}

void consumer_group::expire_offsets(const context& at) {
  if (has_members()) return;
  auto oldest = at.wall - at.settings.offsets_retention / std::chrono::milliseconds{1};
  if (emptied_ > oldest) return;
  std::vector<group_record> records;
  std::erase_if(offsets_, [&](auto& entry) {
    if (entry.second.at > oldest) return false;
    records.push_back(offset_removed{id_, entry.first});
    return true;
  });
  if (!records.empty()) at.out.decide(std::move(records));
}

void consumer_group::forget_offsets(const std::function<bool(const partition_key&)>& which,
                                    const context& at) {
  std::vector<group_record> records;
  std::erase_if(offsets_, [&](auto& entry) {
    if (!which(entry.first)) return false;
    records.push_back(offset_removed{id_, entry.first});
    return true;
  });
  if (!records.empty()) at.out.decide(std::move(records));
}

} // namespace pessoa::protocol
