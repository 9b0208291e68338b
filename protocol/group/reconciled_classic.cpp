// Members of the classic protocol in a group whose coordinator assigns.
#include "protocol/group/reconciled_members.hpp"

#include "schema/base/assert.hpp"
#include "schema/records/consumer_assignment.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

using parts = std::set<partition_key>;

parts without(const parts& all, const parts& some) {
  parts out;
  std::set_difference(all.begin(), all.end(), some.begin(), some.end(), std::inserter(out, out.end()));
  return out;
}

bool knows(const std::vector<group_protocol>& protocols, const std::string& name) {
  return std::any_of(protocols.begin(), protocols.end(), [&](auto& known) { return known.name == name; });
}

// The partitions that a member reads while it joins. Unless it rebalances cooperatively it has given all up, whatever it says.
parts still_read(const consumer_subscription& said, std::string_view protocol, const group_topics& topics) {
  parts out;
  if (protocol.find("cooperative") == std::string_view::npos) return out;
  for (auto& [name, indexes] : said.owned)
    if (auto topic = topics.find(name))
      for (auto index : indexes)
        out.insert({topic->id, partition_id{index}});
  return out;
}

} // namespace

std::string assignment_of(const std::set<partition_key>& partitions, const group_topics& topics) {
  std::map<std::string, std::vector<int32_t>> by_name;
  for (auto& partition : partitions)
    if (auto topic = topics.name_of(partition.topic); !topic.empty())
      by_name[topic].push_back(partition.index.value());
  return write_consumer_assignment({by_name.begin(), by_name.end()});
}

// -- a group that changes its way to assign ---

void reconciled_members::take_over(std::vector<classic_member> members, call& c) {
  for (auto& each : members) {
    auto name = each.known.member;
    auto& who = members_[name];
    who.known = std::move(each.known);
    who.protocols = std::move(each.protocols);
    renew(who, c.at.now, c.at.settings);
    for (auto* some : {&who.known.owned, &who.known.revoking})
      for (auto& partition : *some)
        owners_[partition] = name;
    c.changed.insert(std::move(name));
  }
}

std::vector<reconciled_members::classic_member> reconciled_members::give_back() {
  PESSOA_ASSERT(all_are_classic(), group_);
  std::vector<classic_member> out;
  for (auto& [name, who] : members_)
    out.push_back({std::move(who.known), std::move(who.protocols)});
  *this = reconciled_members{group_};
  return out;
}

bool reconciled_members::all_are_classic() const {
  return !members_.empty() && std::all_of(members_.begin(), members_.end(), [](auto& each) {
    return each.second.is_classic();
  });
}

// -- requests ---

group_joined reconciled_members::join(const join_group& asked, bool is_new, call& c) {
  group_joined out;
  out.member = asked.who.member;
  auto refuse = [&](group_error why) {
    out.error = why;
    return out;
  };
  auto& way = asked.protocols.front(); // as good as the others, because none of them assigns
  auto said = asked.protocol_type == "consumer" ? read_consumer_subscription(way.metadata) : std::nullopt;
  if (!said || !is_shared(asked)) return refuse(group_error::inconsistent_group_protocol);
  auto found = members_.find(asked.who.member);
  auto old = asked.who.instance ? holder(*asked.who.instance) : members_.end();
  if (!is_new) {
    if (asked.who.instance && old != members_.end() && old != found)
      return refuse(group_error::fenced_instance_id);
    if (found == members_.end() || !found->second.is_classic()) return refuse(group_error::unknown_member_id);
    // A request that was slower than a newer one of the same member.
    if (c.at.connection < found->second.heard_on) return refuse(group_error::rebalance_in_progress);
  } else if (old == members_.end() && members_.size() >= c.at.settings.members_max) {
    return refuse(group_error::group_max_size_reached);
  }
  consumer_group_heartbeat words;
  words.who = asked.who;
  words.client_id = asked.client_id;
  words.client_host = asked.client_host;
  if (!said->rack.empty()) words.rack = said->rack;
  words.rebalance_timeout = asked.rebalance_timeout;
  words.topics = said->topics;
  if (refuse_words(words, c)) return refuse(group_error::group_max_size_reached);

  bool had_a_part = false;
  auto& who = is_new ? admit(words, c, had_a_part) : found->second;
  auto before = who.known;
  who.known.session_ms = static_cast<int32_t>(asked.session_timeout / std::chrono::milliseconds{1});
  who.protocols = asked.protocols;
  who.heard_on = c.at.connection;
  renew(who, c.at.now, c.at.settings);
  look_at_topics(c);
  // Commits that it sent before it gave partitions up have an older epoch than it has from now on.
  had_a_part = release_but(who, still_read(*said, way.name, c.at.topics)) || had_a_part;
  if (learn(who, words) || is_new || had_a_part) assign(c, had_a_part);
  step_on(who, c);
  if (had_a_part) who.known.epoch_before = 0;
  if (is_new || !(who.known == before)) c.changed.insert(who.known.member);
  out.member = who.known.member;
  out.generation = who.known.epoch;
  out.protocol_type = asked.protocol_type;
  out.protocol = way.name;
  return out;
}

// Classic members must be able to assign again when the last member of the newer protocol has left.
bool reconciled_members::is_shared(const join_group& asked) const {
  auto all_know = [&](const group_protocol& protocol) {
    return std::all_of(members_.begin(), members_.end(), [&](auto& each) {
      auto& [name, who] = each;
      bool is_itself =
          name == asked.who.member || (asked.who.instance && who.known.instance == asked.who.instance);
      return is_itself || who.protocols.empty() || knows(who.protocols, protocol.name);
    });
  };
  return std::any_of(asked.protocols.begin(), asked.protocols.end(), all_know);
}

bool reconciled_members::release_but(member& who, const parts& kept) {
  auto& known = who.known;
  auto given_up = without(known.owned, kept), let_go = without(known.revoking, kept);
  known.owned = without(known.owned, given_up);
  known.revoking = without(known.revoking, let_go);
  for (auto* some : {&given_up, &let_go})
    for (auto& partition : *some)
      owners_.erase(partition);
  return !given_up.empty();
}

void reconciled_members::step_on(member& who, call& c) {
  auto& known = who.known;
  auto surplus = without(known.owned, known.target);
  known.owned = without(known.owned, surplus);
  known.revoking.insert(surplus.begin(), surplus.end());
  who.asked_on = c.at.connection;
  if (known.revoking.empty())
    who.gives_up_until.reset();
  else if (!who.gives_up_until)
    who.gives_up_until = c.at.now + std::chrono::milliseconds{known.rebalance_ms};
  for (auto& partition : known.target)
    if (owners_.emplace(partition, known.member).second) known.owned.insert(partition);
  if (known.epoch != c.epoch) known.epoch_before = std::exchange(known.epoch, c.epoch);
}

group_synced reconciled_members::sync(const sync_group& asked, call& c) {
  if (auto why = check(asked.who, asked.generation); why != group_error::none) return {why, {}, {}, {}};
  auto& who = members_.at(asked.who.member);
  if (!who.is_classic()) return {group_error::unknown_member_id, {}, {}, {}};
  renew(who, c.at.now, c.at.settings);
  if (asked.generation != who.known.epoch) return {group_error::rebalance_in_progress, {}, {}, {}};
  auto protocol = who.protocols.empty() ? asked.protocol.value_or("") : who.protocols.front().name;
  if (asked.protocol && *asked.protocol != protocol)
    return {group_error::inconsistent_group_protocol, {}, {}, {}};
  return {group_error::none, "consumer", std::move(protocol), assignment_of(who.known.owned, c.at.topics)};
}

group_error reconciled_members::heartbeat(const group_heartbeat& asked, call& c) {
  if (auto why = check(asked.who, asked.generation); why != group_error::none) return why;
  auto& who = members_.at(asked.who.member);
  if (!who.is_classic()) return group_error::unknown_member_id;
  renew(who, c.at.now, c.at.settings);
  look_at_topics(c);
  return has_to_join(who, c) ? group_error::rebalance_in_progress : group_error::none;
}

// Its part stays as it is until it joins again, so it is only asked to when that would change something.
bool reconciled_members::has_to_join(member& who, const call& c) const {
  auto& known = who.known;
  // It was told by SyncGroup, and joins by itself when it has let go.
  if (!known.revoking.empty()) return who.asked_on != c.at.connection;
  if (!without(known.owned, known.target).empty()) {
    if (!who.gives_up_until) who.gives_up_until = c.at.now + std::chrono::milliseconds{known.rebalance_ms};
    return true;
  }
  return std::any_of(known.target.begin(), known.target.end(),
                     [&](auto& partition) { return !owners_.contains(partition); });
}

} // namespace pessoa::protocol
