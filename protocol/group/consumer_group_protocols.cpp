// A living group goes from Kafka's classic protocol to the newer one, and back. Its members read on meanwhile.
#include "protocol/group/consumer_group.hpp"

#include "schema/records/consumer_assignment.hpp"

namespace pessoa::protocol {

bool consumer_group::let_coordinator_assign(reconciled_members::call& changed) {
  auto& at = changed.at;
  if (protocol_type_ != "consumer") return false;
  std::map<std::string, std::pair<std::set<partition_key>, std::set<partition_key>>> parts; // read, given up
  for (auto& [partition, owner] : owners_)
    if (auto topic = at.topics.find(partition.first)) {
      auto& of = parts[owner.member];
      (owner.gives_up ? of.second : of.first).insert({topic->id, partition_id{partition.second}});
    }
  std::vector<reconciled_members::classic_member> out;
  for (auto& [name, who] : members_) {
    auto said = who.protocols.empty() ? std::optional{consumer_subscription{}}
                                      : read_consumer_subscription(who.protocols.front().metadata);
    auto assigned = who.known.assignment.empty() ? std::optional{partitions_by_topic{}}
                                                 : read_consumer_assignment(who.known.assignment);
    if (!said || !assigned) return false;
    // Until a member has said to this coordinator which topics it wants, they are those that it has.
    if (who.protocols.empty())
      for (auto& [topic, indexes] : *assigned)
        said->topics.push_back(topic);
    if (!who.logged) continue; // it has never been told a generation, and joins anew
    reconciled_member_changed known;
    known.group = id_;
    known.member = name;
    known.instance = who.known.instance;
    if (!said->rack.empty()) known.rack = said->rack;
    known.client_id = who.known.client_id;
    known.client_host = who.known.client_host;
    known.rebalance_ms = who.known.rebalance_ms;
    known.session_ms = who.known.session_ms;
    known.topics = said->topics;
    known.epoch = generation_;
    known.owned = known.target = parts[name].first;
    known.revoking = parts[name].second;
    out.push_back({std::move(known), who.protocols});
  }
  for (auto& [name, who] : members_) {
    constexpr auto again = group_error::rebalance_in_progress;
    if (who.logged) changed.removed.push_back(group_member_removed{id_, name});
    if (who.joining != 0) {
      group_joined refused;
      refused.error = again;
      refused.member = name;
      at.out.answer(who.joining, std::move(refused));
    }
    if (who.syncing != 0) at.out.answer(who.syncing, group_synced{again, {}, {}, {}});
  }
  members_.clear();
  owners_.clear();
  phase_ = phase::empty;
  reconciled_.take_over(std::move(out), changed);
  ++changed.epoch;
  return true;
}

void consumer_group::let_members_assign(std::vector<group_record> records, const context& at) {
  for (auto& [from, protocols] : reconciled_.give_back()) {
    auto& who = members_[from.member];
    auto held = from.owned;
    held.insert(from.revoking.begin(), from.revoking.end());
    who.known = {id_,
                 from.member,
                 from.instance,
                 from.client_id,
                 from.client_host,
                 from.session_ms,
                 from.rebalance_ms,
                 assignment_of(held, at.topics)};
    who.protocols = std::move(protocols);
    who.epoch = from.epoch;
    who.logged = true;
    who.changed = false;
    renew(who, at.now);
    records.push_back(reconciled_member_removed{id_, from.member});
    records.push_back(who.known);
  }
  leader_.clear();
  protocol_.clear();
  phase_ = phase::stable;
  assigned_ = false;
  records.push_back(state());
  at.out.decide(std::move(records));
  learn_owners();
  begin_joining(at); // they hear of it with their next heartbeat
}

} // namespace pessoa::protocol
