#include "protocol/group/partition_starts.hpp"

#include "schema/limits.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::protocol {

namespace {

// Every key has the group's id, and all records of a group must fit one batch.
constexpr size_t noted_bytes_max = 4U << 20U, noted_entry_bytes = topic_name_bytes_max + 32;

} // namespace

void topic_arrivals::look(const group_topics& topics) {
  if (std::exchange(version_, topics.version()) == topics.version()) return;
  auto before = std::exchange(versions_, {});
  for (const auto& name : topics.names())
    if (const auto topic = topics.find(name))
      versions_[topic->id] = before.try_emplace(topic->id, topics.version()).first->second;
}

bool topic_arrivals::came_after(const topic_id& id, int64_t version) const {
  const auto found = versions_.find(id);
  return found != versions_.end() && found->second > version;
}

std::map<std::string, int64_t> partition_starts::oldest_subscribers(const group_interest& interest,
                                                                    int64_t version) {
  std::map<std::string, int64_t> out;
  auto before = std::exchange(members_since_, {});
  for (const auto& [member, names] : interest.subscriptions) {
    const auto since = members_since_[member] = before.try_emplace(member, version).first->second;
    for (const auto& name : names) {
      auto& oldest = out.try_emplace(name, since).first->second;
      oldest = std::min(oldest, since);
    }
  }
  return out;
}

std::vector<group_record> partition_starts::note(const group_interest& interest, const group_topics& topics,
                                                 topic_arrivals& arrivals) {
  const auto is_new_member = [this](const auto& each) { return !members_since_.contains(each.first); };
  if (std::ranges::any_of(interest.subscriptions, is_new_member)) arrivals.look(topics);
  auto wanted = oldest_subscribers(interest, topics.version());
  for (const auto& id : interest.with_offsets)
    if (auto name = topics.name_of(id); !name.empty()) wanted.try_emplace(std::move(name), topics.version());
  auto out = forget_if([&](const std::string& name, const topic_id& id) {
    return id != topic_id{} && !wanted.contains(name) && topics.name_of(id).empty();
  });
  for (const auto& [name, since] : wanted) {
    auto present = topics.find(name).value_or(group_topics::topic{});
    const auto known = noted_.find(name);
    const bool is_known = known != noted_.end();
    const bool has_room = noted_.size() * (group_.size() + noted_entry_bytes) < noted_bytes_max;
    if (is_known ? known->second.id == present.id : !has_room || name.size() > topic_name_bytes_max) continue;
    // librdkafka, and clients that match patterns themselves, name a topic only once they have seen it.
    if (since < topics.version()) arrivals.look(topics);
    const bool has_appeared = is_known || interest.newly_matched.contains(name);
    if (has_appeared || arrivals.came_after(present.id, since)) present.partitions = 0;
    noted_[name] = present;
    out.emplace_back(group_topic_noted{group_, name, present.id, present.partitions});
  }
  return out;
}

std::vector<group_record> partition_starts::forget_if(const predicate& matches) {
  std::vector<group_record> out;
  std::erase_if(noted_, [&](const auto& each) {
    if (!matches(each.first, each.second.id)) return false;
    out.emplace_back(group_topic_forgotten{group_, each.first});
    return true;
  });
  return out;
}

bool partition_starts::is_younger(const partition_key& partition, const group_topics& topics) const {
  const auto found = noted_.find(topics.name_of(partition.topic));
  if (found == noted_.end()) return false;
  const auto& [id, partitions] = found->second;
  return id == topic_id{} || (id == partition.topic && partition.index.value() >= partitions);
}

} // namespace pessoa::protocol
