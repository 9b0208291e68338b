// The metadata with which classic members join, and the subscriptions in it.
#include "protocol/group/classic_members.hpp"

#include "protocol/group/partition_shares.hpp"
#include "schema/records/consumer_assignment.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

// nullopt: the metadata is not a consumer's.
std::optional<std::set<std::string>> topics_in_subscription(std::string_view metadata) {
  auto subscription = read_consumer_subscription(metadata);
  if (!subscription) return std::nullopt;
  return std::set<std::string>{subscription->topics.begin(), subscription->topics.end()};
}

std::vector<std::string> topics_in_assignment(std::string_view assignment) {
  std::vector<std::string> out;
  for (auto& [topic, partitions] : read_consumer_assignment(assignment).value_or(partitions_by_topic{}))
    if (!partitions.empty()) out.push_back(topic);
  return out;
}

} // namespace

const group_protocol* classic_members::find(const std::vector<group_protocol>& protocols,
                                            std::string_view name) {
  auto found = std::find_if(protocols.begin(), protocols.end(), [&](auto& p) { return p.name == name; });
  return found == protocols.end() ? nullptr : &*found;
}

std::string classic_members::metadata_of(const member& who) const {
  if (const auto* chosen = find(who.protocols, header_.protocol)) return chosen->metadata;
  if (!who.protocols.empty()) return who.protocols.front().metadata;
  if (!who.known.metadata.empty() || header_.protocol_type != "consumer") return who.known.metadata;
  return write_consumer_subscription({topics_in_assignment(who.known.assignment), {}});
}

void classic_members::record_metadata(member& who) const {
  auto metadata = metadata_of(who);
  who.changed = who.changed || metadata != who.known.metadata;
  who.known.metadata = std::move(metadata);
}

// Equal bytes cannot be expected: a subscription also holds the generation and the owned partitions.
bool classic_members::has_same_subscription(const member& former, const join_group& asked) const {
  const auto* offered = find(asked.protocols, header_.protocol);
  if (offered == nullptr || asked.protocol_type != header_.protocol_type) return false;
  if (header_.protocol_type != "consumer") return true;
  auto before = metadata_of(former);
  auto topics = topics_in_subscription(before);
  return topics ? topics == topics_in_subscription(offered->metadata) : before == offered->metadata;
}

bool classic_members::was_revoking(const member& former) const {
  if (header_.protocol_type != "consumer") return false;
  if (former.protocols.empty() && former.known.metadata.empty())
    return header_.protocol.find("cooperative") != std::string::npos
           || header_.protocol.starts_with(bundle_strategy_prefix);
  const auto subscription = read_consumer_subscription(metadata_of(former)).value_or(consumer_subscription{});
  for (const auto& [topic, indexes] : subscription.owned)
    for (const auto index : indexes)
      if (auto found = owners_.find({topic, index}); found == owners_.end() || found->second.gives_up)
        return true;
  return false;
}

bool classic_members::keeps_protocol() const {
  // Members from the log are known to offer only the chosen protocol.
  return std::any_of(members_.begin(), members_.end(),
                     [](auto& each) { return each.second.protocols.empty(); })
         || choose_protocol() == header_.protocol;
}

std::map<std::string, int64_t> classic_members::assignment_reach() const {
  // In a bundle, only the first topic decides which partitions are assigned.
  if (header_.protocol_type != "consumer" || header_.protocol.starts_with(bundle_strategy_prefix)) return {};
  std::map<std::string, int64_t> out;
  partitions_by_topic held;
  for (const auto& [name, who] : members_) {
    const auto subscription = read_consumer_subscription(metadata_of(who)).value_or(consumer_subscription{});
    const auto assignment =
        who.known.assignment.empty() ? partitions_by_topic{} : read_consumer_assignment(who.known.assignment);
    if (!assignment) return {};
    for (const auto& topic : subscription.topics)
      out.try_emplace(topic, 0);
    held.insert(held.end(), assignment->begin(), assignment->end());
    held.insert(held.end(), subscription.owned.begin(), subscription.owned.end());
  }
  for (const auto& [topic, indexes] : held)
    if (const auto found = out.find(topic); found != out.end() && !indexes.empty())
      found->second = std::max(found->second, int64_t{std::ranges::max(indexes)} + 1);
  return out;
}

std::optional<std::set<std::string>> classic_members::subscribed_topics() const {
  std::set<std::string> out;
  for (const auto& [name, who] : members_) {
    // Only the assignments of a stable group can stand in for subscriptions.
    const bool is_unknown = who.protocols.empty() && who.known.metadata.empty() && phase_ != phase::stable;
    auto topics = topics_in_subscription(metadata_of(who));
    if (header_.protocol_type != "consumer" || is_unknown || !topics) return std::nullopt;
    out.merge(*topics);
    if (phase_ == phase::assigning) continue; // all members have joined since the last assignment
    for (auto& topic : topics_in_assignment(who.known.assignment))
      out.insert(std::move(topic));
  }
  return out;
}

} // namespace pessoa::protocol
