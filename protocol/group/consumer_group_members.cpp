// Members come, are given their parts, and go.
#include "protocol/group/consumer_group.hpp"

#include "schema/base/assert.hpp"
#include "schema/records/consumer_assignment.hpp"

#include <algorithm>
#include <set>

namespace pessoa::protocol {

namespace {

constexpr size_t promised_max = 1000; // the oldest makes room
constexpr size_t client_text_bytes_max = 255;
constexpr size_t protocols_max = 32; // that a member may know: they are compared with those of all others
// A client that was given an id returns with it at once, or never.
constexpr duration promise_holds = std::chrono::seconds{1};

size_t metadata_bytes(const std::vector<group_protocol>& protocols) {
  size_t out = 0;
  for (auto& protocol : protocols)
    out += protocol.name.size() + protocol.metadata.size();
  return out;
}

const group_protocol* find(const std::vector<group_protocol>& protocols, std::string_view name) {
  auto found = std::find_if(protocols.begin(), protocols.end(), [&](auto& p) { return p.name == name; });
  return found == protocols.end() ? nullptr : &*found;
}

int32_t to_ms(duration d) {
  return static_cast<int32_t>(std::clamp<int64_t>(d / std::chrono::milliseconds{1}, 0, INT32_MAX));
}

// The answers of members to whom the coordinator assigns. Only the current one may say that a member is not in the group.
template <class Answer>
void tell(request_id id, Answer answer, const group_context& at) {
  bool is_out =
      answer.error == group_error::unknown_member_id || answer.error == group_error::fenced_instance_id;
  is_out ? at.out.answer_proven(id, std::move(answer)) : at.out.answer(id, std::move(answer));
}

group_joined refusal(group_error why, std::string member) {
  group_joined out;
  out.error = why;
  out.member = std::move(member);
  return out;
}

} // namespace

// -- joining ---

void consumer_group::join(request_id id, const join_group& asked, const context& at) {
  auto refuse = [&](group_error why) { at.out.answer(id, refusal(why, asked.who.member)); };
  if (asked.session_timeout < at.settings.session_timeout_min
      || asked.session_timeout > at.settings.session_timeout_max)
    return refuse(group_error::invalid_session_timeout);
  if (asked.protocol_type.empty() || asked.protocols.empty() || asked.protocols.size() > protocols_max)
    return refuse(group_error::inconsistent_group_protocol);
  if (!reconciled_.empty()) return join_reconciled(id, asked, at);
  if (!takes(asked)) return refuse(group_error::inconsistent_group_protocol);

  if (asked.who.member.empty()) {
    auto old = asked.who.instance ? holder(*asked.who.instance) : members_.end();
    if (!has_room_for(asked, old == members_.end() ? nullptr : &old->second, at.settings))
      return refuse(group_error::group_max_size_reached);
    if (old != members_.end()) return replace(id, old, asked, at);
    if (auto promised = promise_id(asked, at)) return at.out.answer(id, std::move(*promised));
    return add(id, at.ids.next(asked.client_id), asked, at);
  }

  auto promised =
      std::find_if(promised_.begin(), promised_.end(), [&](auto& p) { return p.member == asked.who.member; });
  if (promised != promised_.end()) {
    promised_.erase(promised);
    if (!has_room_for(asked, nullptr, at.settings)) return refuse(group_error::group_max_size_reached);
    return add(id, asked.who.member, asked, at);
  }
  if (auto why = check(asked.who); why != group_error::none)
    return at.out.answer_proven(id, refusal(why, asked.who.member));
  auto& who = members_.at(asked.who.member);
  if (!has_room_for(asked, &who, at.settings)) return refuse(group_error::group_max_size_reached);
  rejoin(id, who, asked, at);
}

std::optional<group_joined> consumer_group::promise_id(const join_group& asked, const context& at) {
  if (!asked.who.member.empty() || !asked.id_first || asked.who.instance) return std::nullopt;
  auto name = at.ids.next(asked.client_id);
  if (promised_.size() >= promised_max) promised_.pop_front();
  promised_.push_back({name, at.now + promise_holds, at.now + asked.session_timeout});
  return refusal(group_error::member_id_required, std::move(name));
}

bool consumer_group::takes(const join_group& asked) const {
  for (auto& [name, who] : members_) {
    bool itself =
        name == asked.who.member || (asked.who.instance && who.known.instance == asked.who.instance);
    if (itself) continue;
    if (asked.protocol_type != protocol_type_) return false;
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

bool consumer_group::has_room_for(const join_group& asked, const member* instead,
                                  const group_settings& settings) const {
  if (instead == nullptr && members_.size() >= settings.members_max) return false;
  size_t bytes = metadata_bytes(asked.protocols);
  for (auto& [name, who] : members_)
    if (&who != instead) bytes += metadata_bytes(who.protocols);
  return bytes <= settings.metadata_bytes_max;
}

consumer_group::members::iterator consumer_group::holder(const std::string& instance) {
  return std::find_if(members_.begin(), members_.end(),
                      [&](auto& entry) { return entry.second.known.instance == instance; });
}

void consumer_group::add(request_id id, std::string name, const join_group& asked, const context& at) {
  auto& who = members_[name];
  who.known.group = id_;
  who.known.member = std::move(name);
  who.known.instance = asked.who.instance;
  park(id, who, asked, at);
  if (phase_ != phase::joining) return begin_joining(at);
  if (settles_ > at.now) settles_ = std::min(at.now + at.settings.first_join_delay, join_until_);
  consider(at);
}

// A static member has been started again: it takes the place of its former life, which is fenced from now on.
void consumer_group::replace(request_id id, members::iterator old, const join_group& asked,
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
  bool leads = leader_ == before;
  if (leads) leader_ = name;

  auto* said = find(who.protocols, protocol_);
  auto* says = find(asked.protocols, protocol_);
  bool as_before = phase_ == phase::stable && said != nullptr && says != nullptr && *said == *says;
  std::vector<group_record> records;
  auto& now = members_[name] = std::move(who);
  park(id, now, asked, at);
  if (now.logged) {
    records = {group_member_removed{id_, before}, now.known};
    now.changed = false;
    if (leads) records.push_back(state());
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

void consumer_group::rejoin(request_id id, member& who, const join_group& asked, const context& at) {
  // A request that was slower than a newer one of the same member.
  if (at.connection < who.joined_on)
    return at.out.answer(id, refusal(group_error::rebalance_in_progress, asked.who.member));
  bool as_before = who.protocols == asked.protocols && who.joining == 0;
  // Its answer was lost, or it only asks whether it is still in.
  bool repeats =
      as_before && (phase_ == phase::assigning || (phase_ == phase::stable && asked.who.member != leader_));
  if (repeats) {
    who.joined_on = at.connection;
    who.expires = at.now + asked.session_timeout;
    return at.out.answer(id, joined(who));
  }
  park(id, who, asked, at);
  phase_ == phase::joining ? consider(at) : begin_joining(at);
}

void consumer_group::park(request_id id, member& who, const join_group& asked, const context& at) {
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
  who.joined_on = at.connection;
  who.owes_sync = false;
  who.epoch = 0;
  who.expires = at.now + asked.session_timeout;
  if (phase_ == phase::empty) protocol_type_ = asked.protocol_type;
}

void consumer_group::abandon(request_id id, const context& at) {
  for (auto& [name, who] : members_) {
    if (who.joining != id && who.syncing != id) continue;
    if (who.joining == id) who.joining = 0;
    if (who.syncing == id) who.syncing = 0;
    renew(who, at.now);
    return;
  }
}

void consumer_group::begin_joining(const context& at) {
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

void consumer_group::consider(const context& at) {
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

void consumer_group::complete_joining(const context& at) {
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
  ++generation_;
  phase_ = phase::assigning;
  assigned_ = false;
  emptied_ = no_timestamp;
  protocol_ = choose_protocol();
  auto leader = members_.find(leader_.empty() ? former_leader_ : leader_);
  leader_ = leader == members_.end() || leader->second.joining == 0 ? first->first : leader->first;
  sync_until_ = at.now + rebalance_timeout();
  logged_ = true;
  gone.records.push_back(state());
  for (auto& [name, who] : members_) {
    who.logged = true;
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
std::string consumer_group::choose_protocol() const {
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
  PESSOA_ASSERT(!votes.empty(), id_); // takes() refuses members that share none
  auto fewer = [](auto& a, auto& b) { return a.second < b.second; };
  return std::max_element(votes.begin(), votes.end(), fewer)->first;
}

group_joined consumer_group::joined(const member& who) const {
  group_joined out;
  out.generation = generation_;
  out.protocol_type = protocol_type_;
  out.protocol = protocol_;
  out.leader = leader_;
  out.member = who.known.member;
  if (who.known.member != leader_) return out;
  for (auto& [name, each] : members_) {
    auto* said = find(each.protocols, protocol_);
    out.members.push_back({name, each.known.instance, said != nullptr ? said->metadata : std::string{}});
  }
  return out;
}

// -- assigning ---

void consumer_group::sync(request_id id, const sync_group& asked, const context& at) {
  auto refuse = [&](group_error why) { at.out.answer(id, group_synced{why, {}, {}, {}}); };
  if (!reconciled_.empty()) {
    reconciled_members::call changed{at, generation_};
    return tell(id, reconciled_.sync(asked, changed), at);
  }
  if (auto why = check(asked.who); why != group_error::none)
    return at.out.answer_proven(id, group_synced{why, {}, {}, {}});
  if (!is_current(members_.at(asked.who.member), asked.generation))
    return refuse(group_error::illegal_generation);
  if ((asked.protocol_type && *asked.protocol_type != protocol_type_)
      || (asked.protocol && *asked.protocol != protocol_))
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
  if (asked.who.member == leader_) assign(asked, at);
}

void consumer_group::assign(const sync_group& asked, const context& at) {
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
  assigned_ = true;
  std::vector<group_record> records{state()};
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

group_synced consumer_group::synced(const member& who) const {
  return {group_error::none, protocol_type_, protocol_, who.known.assignment};
}

// Reads the owners of partitions from the assignments. Groups that are no consumers may have assignments in another format.
void consumer_group::learn_owners() {
  std::map<std::pair<std::string, int32_t>, owner> next;
  for (auto& [name, who] : members_) {
    if (protocol_type_ != "consumer" || who.known.assignment.empty()) continue;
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

void consumer_group::heartbeat(request_id id, const group_heartbeat& asked, const context& at) {
  if (!reconciled_.empty()) {
    reconciled_members::call changed{at, generation_};
    auto told = reconciled_.heartbeat(asked, changed);
    write_down(std::move(changed), at);
    return tell(id, group_acknowledged{told}, at);
  }
  if (auto why = check(asked.who); why != group_error::none)
    return at.out.answer_proven(id, group_acknowledged{why});
  auto& who = members_.at(asked.who.member);
  if (!is_current(who, asked.generation))
    return at.out.answer(id, group_acknowledged{group_error::illegal_generation});
  renew(who, at.now);
  auto told = phase_ == phase::joining ? group_error::rebalance_in_progress : group_error::none;
  at.out.answer(id, group_acknowledged{told});
}

// -- members to whom the coordinator assigns ---

void consumer_group::heartbeat(request_id id, const consumer_group_heartbeat& asked, const context& at) {
  reconciled_members::call changed{at, generation_};
  auto answer = [&](reconciled_members::heard heard) {
    heard.proven ? at.out.answer_proven(id, std::move(heard.answer))
                 : at.out.answer(id, std::move(heard.answer));
  };
  if (!members_.empty()) {
    if (auto refused = reconciled_.refuse(asked, changed)) return answer(std::move(*refused));
    if (!let_coordinator_assign(changed)) {
      reconciled_members::heard refused;
      refused.answer.error = group_error::group_id_not_found;
      refused.answer.reason = "the members of this group share something else than the partitions of topics";
      refused.answer.member = asked.who.member;
      return answer(std::move(refused));
    }
  }
  auto heard = reconciled_.hear(asked, changed);
  write_down(std::move(changed), at);
  answer(std::move(heard));
}

void consumer_group::join_reconciled(request_id id, const join_group& asked, const context& at) {
  if (auto promised = promise_id(asked, at)) return at.out.answer(id, std::move(*promised));
  bool is_new = asked.who.member.empty()
                || std::erase_if(promised_, [&](auto& p) { return p.member == asked.who.member; }) > 0;
  reconciled_members::call changed{at, generation_};
  auto joined = reconciled_.join(asked, is_new, changed);
  write_down(std::move(changed), at);
  tell(id, std::move(joined), at);
}

void consumer_group::leave_reconciled(request_id id, const leave_group& asked, const context& at) {
  group_left out;
  reconciled_members::call changed{at, generation_};
  for (auto& who : asked.members)
    out.members.push_back(reconciled_.remove(who, changed));
  write_down(std::move(changed), at);
  at.out.answer_proven(id, std::move(out));
}

void consumer_group::write_down(reconciled_members::call changed, const context& at) {
  auto records = reconciled_.records_of(changed);
  if (records.empty()) return;
  if (reconciled_.empty()) ++changed.epoch;
  emptied_ = reconciled_.empty() ? at.wall : no_timestamp;
  if (std::exchange(generation_, changed.epoch) != changed.epoch) {
    protocol_type_ = "consumer";
    protocol_ = reconciled_.assignor();
    leader_.clear();
    assigned_ = false;
    logged_ = true;
    records.push_back(state());
  }
  if (reconciled_.all_are_classic()) return let_members_assign(std::move(records), at);
  at.out.decide(std::move(records));
}

// -- going ---

void consumer_group::leave(request_id id, const leave_group& asked, const context& at) {
  if (!reconciled_.empty()) return leave_reconciled(id, asked, at);
  group_left out;
  farewell gone;
  bool unknown = false;
  for (auto& who : asked.members) {
    auto is_promised = [&](auto& p) { return p.member == who.member; };
    if (!who.member.empty() && std::erase_if(promised_, is_promised) > 0) {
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

consumer_group::members::iterator consumer_group::take_out(members::iterator which, farewell& out) {
  auto& [name, who] = *which;
  constexpr auto why = group_error::unknown_member_id;
  if (who.joining != 0) out.answers.emplace_back(who.joining, refusal(why, name));
  if (who.syncing != 0) out.answers.emplace_back(who.syncing, group_synced{why, {}, {}, {}});
  out.records.push_back(group_member_removed{id_, name});
  return members_.erase(which);
}

void consumer_group::void_assignment(farewell& gone) {
  if (gone.records.empty() || (!assigned_ && leader_.empty())) return;
  if (!leader_.empty()) former_leader_ = std::exchange(leader_, {});
  assigned_ = false;
  gone.records.push_back(state());
}

void consumer_group::members_went(farewell gone, const context& at) {
  if (members_.empty()) return become_empty(std::move(gone), at);
  void_assignment(gone);
  carry_out(std::move(gone), at);
  phase_ == phase::joining ? consider(at) : begin_joining(at);
}

void consumer_group::become_empty(farewell gone, const context& at) {
  ++generation_;
  phase_ = phase::empty;
  assigned_ = false;
  protocol_.clear();
  leader_.clear();
  owners_.clear();
  emptied_ = at.wall;
  logged_ = true;
  gone.records.push_back(state());
  carry_out(std::move(gone), at);
}

void consumer_group::carry_out(farewell gone, const context& at) {
  if (!gone.records.empty()) at.out.decide(std::move(gone.records));
  for (auto& [id, answer] : gone.answers)
    at.out.answer(id, std::move(answer));
}

} // namespace pessoa::protocol
