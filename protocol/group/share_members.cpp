#include "protocol/group/share_members.hpp"

#include "schema/internal_topics.hpp"

#include <algorithm>

namespace pessoa::protocol {

size_t share_members::member::bytes(const std::string& id) const {
  constexpr size_t topic_overhead = 32;
  size_t out = id.size() + rack.value_or("").size() + client_id.size() + client_host.size();
  for (const auto& topic : topics)
    out += topic.size() + topic_overhead;
  return out;
}

std::set<partition_key> share_members::member::partitions() const {
  std::set<partition_key> out;
  for (const auto& topic : assigned)
    for (int32_t index = 0; index < topic.partitions; ++index)
      out.insert({topic.id, partition_id{index}});
  return out;
}

consumer_group_heard share_members::heartbeat(const share_heartbeat& asked, const group_context& at) {
  constexpr int32_t epoch_trusted_max = INT32_MAX / 2;
  consumer_group_heard out;
  out.member = asked.member;
  out.epoch = asked.epoch;
  const auto refuse = [&out](group_error why, const char* reason) {
    out.error = why;
    out.reason = reason;
    return out;
  };
  const auto known = members_.find(asked.member);
  if (asked.epoch == share_heartbeat::leaves) {
    if (known == members_.end()) return out;
    bytes_ -= known->second.bytes(known->first);
    members_.erase(known);
    return out;
  }
  if (known == members_.end() && !asked.topics)
    return refuse(group_error::unknown_member_id, "the member is not in the share group: join again");
  if (!update(asked, at))
    return refuse(group_error::group_max_size_reached,
                  "the share group is full: stop members, or use another group");

  auto& one = members_.at(asked.member);
  std::vector<group_topics::topic> assigned;
  for (const auto& name : one.topics)
    if (const auto topic = at.topics.find(name); topic && !is_internal_topic(name))
      assigned.push_back(*topic);
  // A member that waits for a topic looks again sooner.
  const auto& limits = at.settings;
  out.interval = assigned.size() < one.topics.size()
                     ? limits.heartbeat_min
                     : std::clamp(limits.consumer_session / 3, limits.heartbeat_min, limits.heartbeat_max);
  const bool has_changed = one.epoch == 0 || assigned != one.assigned;
  if (has_changed) {
    one.assigned = std::move(assigned);
    one.epoch = epoch_ = std::max(epoch_, std::min(asked.epoch, epoch_trusted_max)) + 1;
  }
  if (has_changed || asked.epoch != one.epoch) out.assignment = one.partitions();
  out.epoch = one.epoch;
  one.expires_at = at.now + limits.consumer_session;
  return out;
}

bool share_members::update(const share_heartbeat& asked, const group_context& at) {
  const auto known = members_.find(asked.member);
  const bool is_new = known == members_.end();
  if (!is_new && !asked.topics && !asked.rack) return true;
  if (is_new && members_.size() >= at.settings.members_max) return false;
  auto next = is_new ? member{{}, asked.client_id, asked.client_host} : known->second;
  if (asked.rack) next.rack = asked.rack;
  if (asked.topics) {
    const std::set<std::string> names{asked.topics->begin(), asked.topics->end()};
    next.topics.assign(names.begin(), names.end());
  }
  const auto bytes = bytes_ - (is_new ? 0 : known->second.bytes(asked.member)) + next.bytes(asked.member);
  if (bytes > at.settings.metadata_bytes_max) return false;
  bytes_ = bytes;
  members_.insert_or_assign(asked.member, std::move(next));
  return true;
}

void share_members::expire(instant now) {
  std::erase_if(members_, [&](const auto& entry) {
    if (entry.second.expires_at > now) return false;
    bytes_ -= entry.second.bytes(entry.first);
    return true;
  });
}

std::set<std::string> share_members::subscribed_topics() const {
  std::set<std::string> out;
  for (const auto& [id, one] : members_)
    out.insert(one.topics.begin(), one.topics.end());
  return out;
}

std::vector<group_description::member> share_members::describe(const group_topics& topics) const {
  std::vector<group_description::member> out;
  for (const auto& [id, one] : members_) {
    auto& told =
        out.emplace_back(group_description::member{id, std::nullopt, one.client_id, one.client_host});
    told.epoch = one.epoch;
    told.rack = one.rack;
    told.topics = one.topics;
    told.owned = one.partitions();
    told.assignment = assignment_of(told.owned, topics);
  }
  return out;
}

} // namespace pessoa::protocol
