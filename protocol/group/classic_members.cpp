#include "protocol/group/classic_members.hpp"

#include "schema/base/assert.hpp"
#include "schema/records/consumer_assignment.hpp"

#include <algorithm>
#include <set>

namespace pessoa::protocol {

namespace {

constexpr size_t promised_max = 1000; // the oldest makes room
constexpr size_t client_text_bytes_max = 255;
// A client that was given an id returns with it at once, or never.
constexpr duration promise_holds = std::chrono::seconds{1};

size_t metadata_bytes(const std::vector<group_protocol>& protocols) {
  size_t out = 0;
  for (auto& protocol : protocols)
    out += protocol.name.size() + protocol.metadata.size();
  return out;
}

int32_t to_ms(duration d) {
  return static_cast<int32_t>(std::clamp<int64_t>(d / std::chrono::milliseconds{1}, 0, INT32_MAX));
}

group_joined refusal(group_error why, std::string member) {
  group_joined out;
  out.error = why;
  out.member = std::move(member);
  return out;
}

} // namespace

// -- from the log ---

void classic_members::apply(const group_member_changed& record) {
  auto& who = members_[record.member];
  who.known = record;
  who.logged = true;
  who.changed = false;
}

void classic_members::begin(instant now) {
  phase_ = members_.empty()         ? phase::empty
           : header_.assigned       ? phase::stable
           : header_.leader.empty() ? phase::joining
                                    : phase::assigning;
  for (auto& [id, who] : members_)
    renew(who, now);
  join_until_ = sync_until_ = now + rebalance_timeout();
  if (phase_ == phase::assigning)
    for (auto& [id, who] : members_)
      who.owes_sync = true;
  learn_owners();
}

// -- joining ---

void classic_members::join(request_id id, const join_group& asked, const context& at) {
  auto refuse = [&](group_error why) { at.out.answer(id, refusal(why, asked.who.member)); };
  if (!takes(asked)) return refuse(group_error::inconsistent_group_protocol);

  if (asked.who.member.empty()) {
    auto old = asked.who.instance ? holder(*asked.who.instance) : members_.end();
    if (!has_room_for(asked, old == members_.end() ? nullptr : &old->second, at.settings))
      return refuse(group_error::group_max_size_reached);
    if (old != members_.end()) return replace(id, old, asked, at);
    if (auto promised = promise_id(asked, at)) return at.out.answer(id, std::move(*promised));
    return add(id, at.ids.next(asked.client_id), asked, at);
  }

  if (take_promised_id(asked.who.member)) {
    if (!has_room_for(asked, nullptr, at.settings)) return refuse(group_error::group_max_size_reached);
    return add(id, asked.who.member, asked, at);
  }
  if (auto why = check(asked.who); why != group_error::none)
    return at.out.answer_proven(id, refusal(why, asked.who.member));
  auto& who = members_.at(asked.who.member);
  if (!has_room_for(asked, &who, at.settings)) return refuse(group_error::group_max_size_reached);
  rejoin(id, who, asked, at);
}

std::optional<group_joined> classic_members::promise_id(const join_group& asked, const context& at) {
  if (!asked.who.member.empty() || !asked.id_first || asked.who.instance) return std::nullopt;
  auto name = at.ids.next(asked.client_id);
  if (promised_.size() >= promised_max) promised_.pop_front();
  promised_.push_back({name, at.now + promise_holds, at.now + asked.session_timeout});
  return refusal(group_error::member_id_required, std::move(name));
}

bool classic_members::take_promised_id(const std::string& name) {
  return std::erase_if(promised_, [&](auto& promised) { return promised.member == name; }) > 0;
}

bool classic_members::takes(const join_group& asked) const {
  for (auto& [name, who] : members_) {
    bool itself =
        name == asked.who.member || (asked.who.instance && who.known.instance == asked.who.instance);
    if (itself) continue;
    if (asked.protocol_type != header_.protocol_type) return false;
  }
  // An earlier coordinator may have known the protocols of some members. These are asked again before one is chosen.
  auto all_know = [&](const group_protocol& protocol) {
    return std::all_of(members_.begin(), members_.end(), [&](auto& entry) {
      bool itself = entry.first == asked.who.member
                    || (asked.who.instance && entry.second.known.instance == asked.who.instance);
      return itself || entry.second.protocols.empty()
             || find(entry.second.protocols, protocol.name) != nullptr;
    });
  };
  return std::any_of(asked.protocols.begin(), asked.protocols.end(), all_know);
}

bool classic_members::has_room_for(const join_group& asked, const member* instead,
                                   const group_settings& settings) const {
  if (instead == nullptr && members_.size() >= settings.members_max) return false;
  size_t bytes = metadata_bytes(asked.protocols);
  for (auto& [name, who] : members_)
    if (&who != instead) bytes += metadata_bytes(who.protocols);
  return bytes <= settings.metadata_bytes_max;
}

classic_members::members::iterator classic_members::holder(const std::string& instance) {
  return std::find_if(members_.begin(), members_.end(),
                      [&](auto& entry) { return entry.second.known.instance == instance; });
}

void classic_members::add(request_id id, std::string name, const join_group& asked, const context& at) {
  auto& who = members_[name];
  who.known.group = header_.group;
  who.known.member = std::move(name);
  who.known.instance = asked.who.instance;
  park(id, who, asked, at);
  if (phase_ != phase::joining) return begin_joining(at);
  if (settles_ > at.now) settles_ = std::min(at.now + at.settings.first_join_delay, join_until_);
  consider(at);
}

// A static member has been started again: it takes the place of its former life, which is fenced from now on.
void classic_members::replace(request_id id, members::iterator old, const join_group& asked,
                              const context& at) {
  auto before = old->first;
  auto who = std::move(old->second);
  if (who.joining != 0)
    at.out.answer(std::exchange(who.joining, 0), refusal(group_error::fenced_instance_id, before));
  if (who.syncing != 0)
    at.out.answer(std::exchange(who.syncing, 0), group_synced{group_error::fenced_instance_id, {}, {}, {}});
  members_.erase(old);
  auto name = at.ids.next(asked.client_id);
  who.known.member = name;
  who.committed_on = 0; // the new process may have connected before the old one last did
  for (auto& [partition, owner] : owners_)
    if (owner.member == before) owner.member = name;
  bool leads = header_.leader == before;
  if (leads) header_.leader = name;

  bool as_before = phase_ == phase::stable && has_same_subscription(who, asked) && !was_revoking(who);
  std::vector<group_record> records;
  auto& now = members_[name] = std::move(who);
  park(id, now, asked, at);
  as_before = as_before && keeps_protocol();
  // Otherwise the record keeps the former subscription, so that a new coordinator rebalances as well.
  if (as_before) record_metadata(now);
  if (now.logged) {
    records = {group_member_removed{header_.group, before}, now.known};
    now.changed = false;
    if (leads) records.push_back(header_.record());
  }
  if (!records.empty()) at.out.decide(std::move(records));
  if (phase_ == phase::joining) return consider(at);
  if (!as_before) return begin_joining(at);
  now.joining = 0;
  auto out = joined(now);
  out.skip_assign = leads && asked.may_skip_assign;
  if (leads && !out.skip_assign) { // older clients would assign again if they took themselves for the leader
    out.leader = before;
    out.members.clear();
  }
  at.out.answer(id, std::move(out));
}

void classic_members::rejoin(request_id id, member& who, const join_group& asked, const context& at) {
  // A request that was slower than a newer one of the same member.
  if (at.connection < who.joined_on)
    return at.out.answer(id, refusal(group_error::rebalance_in_progress, asked.who.member));
  bool as_before = who.protocols == asked.protocols && who.joining == 0;
  // Its answer was lost, or it only asks whether it is still in.
  bool repeats =
      as_before
      && (phase_ == phase::assigning || (phase_ == phase::stable && asked.who.member != header_.leader));
  if (repeats) {
    who.joined_on = at.connection;
    who.expires = at.now + asked.session_timeout;
    return at.out.answer(id, joined(who));
  }
  park(id, who, asked, at);
  phase_ == phase::joining ? consider(at) : begin_joining(at);
}

void classic_members::park(request_id id, member& who, const join_group& asked, const context& at) {
  if (who.joining != 0) // only the newest counts
    at.out.answer(who.joining, refusal(group_error::rebalance_in_progress, who.known.member));
  auto before = who.known;
  who.known.client_id = asked.client_id.substr(0, client_text_bytes_max);
  who.known.client_host = asked.client_host.substr(0, client_text_bytes_max);
  who.known.session_ms = to_ms(asked.session_timeout);
  who.known.rebalance_ms = to_ms(asked.rebalance_timeout);
  who.changed = who.changed || !(who.known == before);
  who.protocols = asked.protocols;
  who.joining = id;
  if (who.attached_on != at.connection) who.attached_on.reset();
  who.joined_on = at.connection;
  who.owes_sync = false;
  who.epoch = 0;
  who.expires = at.now + asked.session_timeout;
  if (phase_ == phase::empty) header_.protocol_type = asked.protocol_type;
}

void classic_members::abandon(request_id id, const context& at) {
  for (auto& [name, who] : members_) {
    if (who.joining != id && who.syncing != id) continue;
    if (who.joining == id) who.joining = 0;
    if (who.syncing == id) who.syncing = 0;
    renew(who, at.now);
    return;
  }
}

void classic_members::attach(const std::string& member, uint64_t connection) {
  auto found = members_.find(member);
  if (found != members_.end() && connection >= found->second.joined_on)
    found->second.attached_on = connection;
}

void classic_members::lose_connection(const std::string& member, uint64_t connection, instant now) {
  auto found = members_.find(member);
  if (found == members_.end() || found->second.attached_on != connection) return;
  found->second.attached_on.reset();
  renew(found->second, now);
}

void classic_members::begin_joining(const context& at) {
  at.out.announce_rebalance(header_.group);
  for (auto& [name, who] : members_) {
    if (who.syncing == 0) continue;
    renew(who, at.now); // it could not be heard while it waited
    at.out.answer(std::exchange(who.syncing, 0),
                  group_synced{group_error::rebalance_in_progress, {}, {}, {}});
  }
  bool first = phase_ == phase::empty;
  phase_ = phase::joining;
  join_until_ = at.now + rebalance_timeout();
  settles_ = first ? std::min(at.now + at.settings.first_join_delay, join_until_) : at.now;
  consider(at);
}

void classic_members::consider(const context& at) {
  considered_ = at.now;
  if (phase_ != phase::joining) return;
  if (at.now < join_until_) {
    if (at.now < settles_) return;
    if (std::any_of(members_.begin(), members_.end(), [](auto& entry) { return entry.second.joining == 0; }))
      return;
    if (std::any_of(promised_.begin(), promised_.end(), [&](auto& p) { return p.holds_until > at.now; }))
      return;
  }
  complete_joining(at);
}

void classic_members::complete_joining(const context& at) {
  farewell gone;
  // A static member may be on its way back: it keeps its place until its session ends.
  for (auto it = members_.begin(); it != members_.end();) {
    auto& who = it->second;
    bool comes_back = who.known.instance && !who.protocols.empty();
    if (who.joining == 0 && !comes_back)
      it = take_out(it, gone);
    else
      ++it;
  }
  if (members_.empty()) return become_empty(std::move(gone), at);
  auto first = members_.end(); // to join
  for (auto it = members_.begin(); it != members_.end(); ++it)
    if (it->second.joining != 0 && (first == members_.end() || it->second.joining < first->second.joining))
      first = it;
  if (first == members_.end()) { // no member has joined yet that could assign
    join_until_ = at.now + rebalance_timeout();
    void_assignment(gone);
    return carry_out(std::move(gone), at);
  }
  ++header_.generation;
  phase_ = phase::assigning;
  header_.assigned = false;
  header_.emptied = no_timestamp;
  header_.protocol = choose_protocol();
  auto leader = members_.find(header_.leader.empty() ? former_leader_ : header_.leader);
  header_.leader = leader == members_.end() || leader->second.joining == 0 ? first->first : leader->first;
  sync_until_ = at.now + rebalance_timeout();
  header_.logged = true;
  gone.records.push_back(header_.record());
  for (auto& [name, who] : members_) {
    who.logged = true;
    record_metadata(who);
    if (std::exchange(who.changed, false)) gone.records.push_back(who.known);
  }
  carry_out(std::move(gone), at);
  for (auto& [name, who] : members_) {
    renew(who, at.now);
    if (who.joining == 0) continue;
    who.owes_sync = true;
    at.out.answer(std::exchange(who.joining, 0), joined(who));
  }
}

// Each member votes for the first that all know.
std::string classic_members::choose_protocol() const {
  std::map<std::string_view, std::set<std::string_view>> known; // protocol -> members
  for (auto& [name, who] : members_)
    for (auto& protocol : who.protocols)
      known[protocol.name].insert(name);
  std::map<std::string, size_t> votes;
  for (auto& [name, who] : members_) {
    auto all_know = [&](auto& protocol) { return known[protocol.name].size() == members_.size(); };
    auto first = std::find_if(who.protocols.begin(), who.protocols.end(), all_know);
    if (first != who.protocols.end()) ++votes[first->name];
  }
  PESSOA_ASSERT(!votes.empty(), header_.group); // takes() refuses members that share none
  auto fewer = [](auto& a, auto& b) { return a.second < b.second; };
  return std::max_element(votes.begin(), votes.end(), fewer)->first;
}

group_joined classic_members::joined(const member& who) const {
  group_joined out;
  out.generation = header_.generation;
  out.protocol_type = header_.protocol_type;
  out.protocol = header_.protocol;
  out.leader = header_.leader;
  out.member = who.known.member;
  if (who.known.member != header_.leader) return out;
  for (auto& [name, each] : members_)
    out.members.push_back({name, each.known.instance, metadata_of(each)});
  return out;
}

// -- assigning ---

void classic_members::sync(request_id id, const sync_group& asked, const context& at) {
  auto refuse = [&](group_error why) { at.out.answer(id, group_synced{why, {}, {}, {}}); };
  if (auto why = check(asked.who); why != group_error::none)
    return at.out.answer_proven(id, group_synced{why, {}, {}, {}});
  if (!is_current(members_.at(asked.who.member), asked.generation))
    return refuse(group_error::illegal_generation);
  // Without a leader no protocol is chosen. The group may have turned classic since this member joined.
  if ((asked.protocol_type && *asked.protocol_type != header_.protocol_type)
      || (asked.protocol && !header_.leader.empty() && *asked.protocol != header_.protocol))
    return refuse(group_error::inconsistent_group_protocol);
  auto& who = members_.at(asked.who.member);
  renew(who, at.now);
  switch (phase_) {
  case phase::empty:
  case phase::joining:
    return refuse(group_error::rebalance_in_progress);
  case phase::stable:
    who.owes_sync = false;
    return at.out.answer(id, synced(who));
  case phase::assigning:
    break;
  }
  if (who.syncing != 0)
    at.out.answer(who.syncing, group_synced{group_error::rebalance_in_progress, {}, {}, {}});
  who.syncing = id;
  who.owes_sync = false;
  if (asked.who.member == header_.leader) assign(asked, at);
}

void classic_members::assign(const sync_group& asked, const context& at) {
  size_t bytes = 0;
  for (auto& [name, assignment] : asked.assignments)
    bytes += assignment.size();
  if (bytes > at.settings.assignment_bytes_max) {
    for (auto& [name, who] : members_)
      if (who.syncing != 0)
        at.out.answer(std::exchange(who.syncing, 0),
                      group_synced{group_error::unknown_server_error, {}, {}, {}});
    return;
  }
  std::map<std::string_view, const std::string*> given;
  for (auto& [name, assignment] : asked.assignments)
    given[name] = &assignment;
  phase_ = phase::stable;
  header_.assigned = true;
  std::vector<group_record> records{header_.record()};
  for (auto& [name, who] : members_) {
    auto found = given.find(name);
    auto assignment = found == given.end() ? std::string{} : *found->second;
    if (who.known.assignment == assignment) continue;
    who.known.assignment = std::move(assignment);
    records.push_back(who.known);
  }
  at.out.decide(std::move(records));
  learn_owners();
  for (auto& [name, who] : members_) {
    if (who.syncing == 0) continue;
    renew(who, at.now);
    at.out.answer(std::exchange(who.syncing, 0), synced(who));
  }
}

group_synced classic_members::synced(const member& who) const {
  return {group_error::none, header_.protocol_type, header_.protocol, who.known.assignment};
}

// Reads the owners of partitions from the assignments. Groups that are no consumers may have assignments in another format.
void classic_members::learn_owners() {
  growth_.on_assignment(assignment_reach());
  std::map<std::pair<std::string, int32_t>, owner> next;
  for (auto& [name, who] : members_) {
    if (header_.protocol_type != "consumer" || who.known.assignment.empty()) continue;
    auto read = read_consumer_assignment(who.known.assignment);
    if (!read) return owners_.clear();
    for (auto& [topic, partitions] : *read)
      for (auto partition : partitions)
        next.insert_or_assign({topic, partition}, owner{name, false});
  }
  // A partition without an owner is being given up by its last one, which may still commit.
  for (auto& [partition, before] : owners_)
    if (!before.gives_up) next.emplace(partition, owner{before.member, true});
  owners_ = std::move(next);
}

// -- being there ---

void classic_members::heartbeat(request_id id, const group_heartbeat& asked, const context& at) {
  if (auto why = check(asked.who); why != group_error::none)
    return at.out.answer_proven(id, group_acknowledged{why});
  auto& who = members_.at(asked.who.member);
  if (!is_current(who, asked.generation))
    return at.out.answer(id, group_acknowledged{group_error::illegal_generation});
  renew(who, at.now);
  if (phase_ == phase::stable && growth_.wants_round(at.topics, at.now)) begin_joining(at);
  auto told = phase_ == phase::joining ? group_error::rebalance_in_progress : group_error::none;
  at.out.answer(id, group_acknowledged{told});
}

// -- going ---

void classic_members::leave(request_id id, const leave_group& asked, const context& at) {
  group_left out;
  farewell gone;
  bool unknown = false;
  for (auto& who : asked.members) {
    if (!who.member.empty() && take_promised_id(who.member)) {
      out.members.push_back(group_error::none);
      continue;
    }
    // An administrator names the instance alone.
    auto found = who.member.empty() && who.instance ? holder(*who.instance) : members_.find(who.member);
    auto why = found == members_.end() ? group_error::unknown_member_id : group_error::none;
    if (!who.member.empty()) why = check(who);
    out.members.push_back(why);
    unknown = unknown || why != group_error::none;
    if (why == group_error::none) take_out(found, gone);
  }
  if (gone.records.empty())
    consider(at);
  else
    members_went(std::move(gone), at);
  unknown ? at.out.answer_proven(id, std::move(out)) : at.out.answer(id, std::move(out));
}

classic_members::members::iterator classic_members::take_out(members::iterator which, farewell& out) {
  auto& [name, who] = *which;
  constexpr auto why = group_error::unknown_member_id;
  if (who.joining != 0) out.answers.emplace_back(who.joining, refusal(why, name));
  if (who.syncing != 0) out.answers.emplace_back(who.syncing, group_synced{why, {}, {}, {}});
  out.records.push_back(group_member_removed{header_.group, name});
  return members_.erase(which);
}

void classic_members::void_assignment(farewell& gone) {
  if (gone.records.empty() || (!header_.assigned && header_.leader.empty())) return;
  if (!header_.leader.empty()) former_leader_ = std::exchange(header_.leader, {});
  header_.assigned = false;
  gone.records.push_back(header_.record());
}

void classic_members::members_went(farewell gone, const context& at) {
  if (members_.empty()) return become_empty(std::move(gone), at);
  void_assignment(gone);
  carry_out(std::move(gone), at);
  phase_ == phase::joining ? consider(at) : begin_joining(at);
}

void classic_members::become_empty(farewell gone, const context& at) {
  ++header_.generation;
  phase_ = phase::empty;
  header_.assigned = false;
  header_.protocol.clear();
  header_.leader.clear();
  owners_.clear();
  growth_ = {};
  header_.emptied = at.wall;
  header_.logged = true;
  gone.records.push_back(header_.record());
  carry_out(std::move(gone), at);
}

void classic_members::carry_out(farewell gone, const context& at) {
  if (!gone.records.empty()) at.out.decide(std::move(gone.records));
  for (auto& [id, answer] : gone.answers)
    at.out.answer(id, std::move(answer));
}

// -- offsets ---

group_error classic_members::check_commit(const commit_offsets& asked, const context& at) {
  if (auto why = check(asked.who); why != group_error::none) return why;
  auto& who = members_.at(asked.who.member);
  if (!is_current(who, asked.generation)) return group_error::illegal_generation;
  if (phase_ == phase::assigning) return group_error::rebalance_in_progress;
  // Slower than a newer commit of the same member, which it must not undo.
  if (at.connection < who.committed_on) return group_error::rebalance_in_progress;
  who.committed_on = at.connection;
  renew(who, at.now);
  return group_error::none;
}

group_error classic_members::check_transactional_commit(const commit_offsets& asked) const {
  if (auto why = check(asked.who); why != group_error::none) return why;
  const bool current = asked.native || is_current(members_.at(asked.who.member), asked.generation);
  return current ? group_error::none : group_error::illegal_generation;
}

bool classic_members::belongs_to_another(const offset_to_commit& what, const std::string& name) const {
  auto found = owners_.find({what.topic, what.partition.index.value()});
  if (found == owners_.end() || found->second.member == name) return false;
  // No further round need come to end the claim on a topic without subscribers, and a member may read it unassigned.
  const auto subscribed = found->second.gives_up ? subscribed_topics() : std::nullopt;
  return !subscribed || subscribed->contains(what.topic);
}

// -- to the newer protocol and back ---

std::optional<std::vector<reconciled_members::classic_member>>
classic_members::hand_over(reconciled_members::call& changed) {
  auto& at = changed.at;
  if (header_.protocol_type != "consumer") return std::nullopt;
  std::map<std::string, std::pair<std::set<partition_key>, std::set<partition_key>>> parts; // read, given up
  for (auto& [partition, owner] : owners_)
    if (auto topic = at.topics.find(partition.first)) {
      auto& of = parts[owner.member];
      (owner.gives_up ? of.second : of.first).insert({topic->id, partition_id{partition.second}});
    }
  std::vector<reconciled_members::classic_member> out;
  for (auto& [name, who] : members_) {
    auto said = read_consumer_subscription(metadata_of(who));
    if (!said || (!who.known.assignment.empty() && !read_consumer_assignment(who.known.assignment)))
      return std::nullopt;
    if (!who.logged) continue; // it has never been told a generation, and joins anew
    reconciled_member_changed known;
    known.group = header_.group;
    known.member = name;
    known.instance = who.known.instance;
    if (!said->rack.empty()) known.rack = said->rack;
    known.client_id = who.known.client_id;
    known.client_host = who.known.client_host;
    known.rebalance_ms = who.known.rebalance_ms;
    known.session_ms = who.known.session_ms;
    known.topics = said->topics;
    known.epoch = header_.generation;
    known.owned = known.target = parts[name].first;
    known.revoking = parts[name].second;
    out.push_back({std::move(known), who.protocols});
  }
  for (auto& [name, who] : members_) {
    constexpr auto again = group_error::rebalance_in_progress;
    if (who.logged) changed.removed.push_back(group_member_removed{header_.group, name});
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
  return out;
}

void classic_members::take_over(std::vector<reconciled_members::classic_member> former,
                                std::vector<group_record> records, const context& at) {
  for (auto& [from, protocols] : former) {
    auto& who = members_[from.member];
    auto held = from.owned;
    held.insert(from.revoking.begin(), from.revoking.end());
    who.known = {header_.group,    from.member,     from.instance,     from.client_id,
                 from.client_host, from.session_ms, from.rebalance_ms, assignment_of(held, at.topics)};
    who.protocols = std::move(protocols);
    who.epoch = from.epoch;
    who.logged = true;
    who.changed = false;
    renew(who, at.now);
    records.push_back(reconciled_member_removed{header_.group, from.member});
    records.push_back(who.known);
  }
  header_.leader.clear();
  header_.protocol.clear();
  phase_ = phase::stable;
  header_.assigned = false;
  records.push_back(header_.record());
  at.out.decide(std::move(records));
  learn_owners();
  begin_joining(at); // they hear of it with their next heartbeat
}

// -- facts ---

std::vector<group_record> classic_members::records() const {
  std::vector<group_record> out;
  for (auto& [id, who] : members_)
    if (who.logged) out.emplace_back(who.known);
  return out;
}

std::string_view classic_members::state_name() const {
  switch (phase_) {
  case phase::empty:
    return "Empty";
  case phase::joining:
    return "PreparingRebalance";
  case phase::assigning:
    return "CompletingRebalance";
  case phase::stable:
    break;
  }
  return "Stable";
}

std::vector<group_description::member> classic_members::describe() const {
  std::vector<group_description::member> out;
  for (auto& [id, who] : members_) {
    auto& known = who.known;
    auto& told = out.emplace_back(
        group_description::member{id, known.instance, known.client_id, known.client_host, {}, {}});
    if (phase_ != phase::stable) continue; // what they have is not what they will have
    told.assignment = known.assignment;
    told.metadata = metadata_of(who);
  }
  return out;
}

duration classic_members::rebalance_timeout() const {
  duration longest{0};
  for (auto& [id, who] : members_)
    longest = std::max<duration>(longest, std::chrono::milliseconds{who.known.rebalance_ms});
  return longest;
}

group_error classic_members::check(const member_name& who) const {
  if (who.instance) {
    auto same = [&](auto& entry) { return entry.second.known.instance == who.instance; };
    auto found = std::find_if(members_.begin(), members_.end(), same);
    if (found == members_.end()) return group_error::unknown_member_id;
    return found->first == who.member ? group_error::none : group_error::fenced_instance_id;
  }
  return members_.contains(who.member) ? group_error::none : group_error::unknown_member_id;
}

// -- time ---

void classic_members::prolong(duration by, instant now) {
  for (auto& [id, who] : members_)
    renew(who, now);
  for (auto& promised : promised_)
    promised.expires += by;
  join_until_ += by;
  sync_until_ += by;
}

void classic_members::tick(const context& at) {
  std::erase_if(promised_, [&](auto& promised) { return promised.expires <= at.now; });
  farewell gone;
  for (auto it = members_.begin(); it != members_.end();) {
    auto& who = it->second;
    bool waits = who.joining != 0 || who.syncing != 0 || who.attached_on;
    // The leader may be alive and never assign, or a member never ask for its part (failures G8).
    bool silent =
        who.owes_sync && (phase_ == phase::assigning || phase_ == phase::stable) && sync_until_ <= at.now;
    if ((who.expires <= at.now && !waits) || silent)
      it = take_out(it, gone);
    else
      ++it;
  }
  if (!gone.records.empty()) return members_went(std::move(gone), at);
  consider(at);
}

std::optional<instant> classic_members::next_deadline() const {
  std::optional<instant> out;
  auto due = [&](instant when) { out = out ? std::min(*out, when) : when; };
  for (auto& promised : promised_)
    due(promised.expires);
  for (auto& [id, who] : members_) {
    if (who.joining == 0 && who.syncing == 0 && !who.attached_on) due(who.expires);
    if (who.owes_sync && (phase_ == phase::assigning || phase_ == phase::stable)) due(sync_until_);
  }
  if (phase_ != phase::joining) return out;
  due(join_until_);
  // Deadlines that had passed at the last look no longer delay the round.
  if (settles_ > considered_) due(settles_);
  for (auto& promised : promised_)
    if (promised.holds_until > considered_) due(promised.holds_until);
  return out;
}

} // namespace pessoa::protocol
