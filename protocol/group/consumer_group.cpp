// The state of a group, and what the log knows of it.
#include "protocol/group/consumer_group.hpp"

#include "schema/base/assert.hpp"
#include "schema/records/consumer_assignment.hpp"

#include <algorithm>

namespace pessoa::protocol {

std::string member_ids::next(std::string_view client_id) {
  constexpr size_t name_bytes_max = 100;
  std::string out{client_id.substr(0, name_bytes_max)};
  if (out.empty()) out = "member";
  return out + "-" + std::to_string(life_.value()) + "-" + std::to_string(++count_);
}

// -- from the log ---

void consumer_group::apply(const group_record& record) {
  if (auto* r = std::get_if<group_changed>(&record)) {
    logged_ = true;
    generation_ = r->generation;
    protocol_type_ = r->protocol_type;
    protocol_ = r->protocol;
    leader_ = r->leader;
    emptied_ = r->emptied;
    assigned_ = r->assigned;
  } else if (std::holds_alternative<group_removed>(record)) {
    logged_ = false;
    protocol_type_.clear();
    emptied_ = no_timestamp;
  } else if (auto* r = std::get_if<group_member_changed>(&record)) {
    auto& who = members_[r->member];
    who.known = *r;
    who.logged = true;
    who.changed = false;
  } else if (auto* r = std::get_if<group_member_removed>(&record)) {
    members_.erase(r->member);
  } else if (auto* r = std::get_if<reconciled_member_changed>(&record)) {
    reconciled_.apply(*r);
  } else if (auto* r = std::get_if<reconciled_member_removed>(&record)) {
    reconciled_.apply(*r);
  } else if (auto* r = std::get_if<offset_committed>(&record)) {
    offsets_[r->partition] = {r->next, r->epoch, r->metadata, r->at};
  } else if (auto* r = std::get_if<offset_removed>(&record)) {
    offsets_.erase(r->partition);
  }
}

void consumer_group::begin(instant now, const group_settings& settings) {
  reconciled_.begin(now, settings);
  phase_ = members_.empty()  ? phase::empty
           : assigned_       ? phase::stable
           : leader_.empty() ? phase::joining
                             : phase::assigning;
  for (auto& [id, who] : members_)
    renew(who, now);
  join_until_ = sync_until_ = now + rebalance_timeout();
  if (phase_ == phase::assigning)
    for (auto& [id, who] : members_)
      who.owes_sync = true;
  if (phase_ == phase::stable) learn_owners();
}

group_changed consumer_group::state() const {
  return {id_, generation_, protocol_type_, protocol_, leader_, assigned_, emptied_};
}

std::vector<group_record> consumer_group::records() const {
  std::vector<group_record> out;
  if (logged_) out.push_back(state());
  for (auto& [id, who] : members_)
    if (who.logged) out.push_back(who.known);
  for (auto& record : reconciled_.records())
    out.push_back(std::move(record));
  for (auto& [partition, stored] : offsets_)
    out.push_back(offset_committed{id_, partition, stored.next, stored.epoch, stored.metadata, stored.at});
  return out;
}

std::vector<group_record> consumer_group::removal() const {
  PESSOA_ASSERT(!has_members(), id_);
  std::vector<group_record> out{group_removed{id_}};
  for (auto& [partition, stored] : offsets_)
    out.push_back(offset_removed{id_, partition});
  return out;
}

// -- facts ---

// A group whose coordinator assigns has an assignor, and no leading member.
group_type consumer_group::type() const {
  bool is_reconciled = !reconciled_.empty() || (members_.empty() && leader_.empty() && !protocol_.empty());
  return is_reconciled ? group_type::reconciled : group_type::classic;
}

std::string_view consumer_group::state_name() const {
  if (!reconciled_.empty()) return reconciled_.is_settled(generation_) ? "Stable" : "Reconciling";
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

group_description consumer_group::describe(const group_topics& topics) const {
  group_description out;
  out.state = state_name();
  out.protocol_type = protocol_type_;
  out.generation = generation_;
  out.type = type();
  if (phase_ == phase::stable || out.type == group_type::reconciled) out.protocol = protocol_;
  out.members = reconciled_.describe(topics);
  for (auto& [id, who] : members_) {
    auto& known = who.known;
    auto& told = out.members.emplace_back(
        group_description::member{id, known.instance, known.client_id, known.client_host, {}, {}});
    if (phase_ != phase::stable) continue; // what they have is not what they will have
    told.assignment = known.assignment;
    for (auto& protocol : who.protocols)
      if (protocol.name == protocol_) told.metadata = protocol.metadata;
  }
  return out;
}

duration consumer_group::rebalance_timeout() const {
  duration longest{0};
  for (auto& [id, who] : members_)
    longest = std::max<duration>(longest, std::chrono::milliseconds{who.known.rebalance_ms});
  return longest;
}

group_error consumer_group::check(const member_name& who) const {
  if (who.instance) {
    auto same = [&](auto& entry) { return entry.second.known.instance == who.instance; };
    auto found = std::find_if(members_.begin(), members_.end(), same);
    if (found == members_.end()) return group_error::unknown_member_id;
    return found->first == who.member ? group_error::none : group_error::fenced_instance_id;
  }
  return members_.contains(who.member) ? group_error::none : group_error::unknown_member_id;
}

// -- time ---

void consumer_group::prolong(duration by, instant now) {
  reconciled_.prolong(by);
  for (auto& [id, who] : members_)
    renew(who, now);
  for (auto& promised : promised_)
    promised.expires += by;
  join_until_ += by;
  sync_until_ += by;
}

void consumer_group::tick(const context& at) {
  if (!reconciled_.empty()) {
    reconciled_members::call changed{at, generation_};
    reconciled_.tick(changed);
    write_down(std::move(changed), at);
  }
  std::erase_if(promised_, [&](auto& promised) { return promised.expires <= at.now; });
  farewell gone;
  for (auto it = members_.begin(); it != members_.end();) {
    auto& who = it->second;
    bool waits = who.joining != 0 || who.syncing != 0;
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

std::optional<instant> consumer_group::next_deadline() const {
  auto out = reconciled_.next_deadline();
  auto due = [&](instant when) { out = out ? std::min(*out, when) : when; };
  for (auto& promised : promised_)
    due(promised.expires);
  for (auto& [id, who] : members_) {
    if (who.joining == 0 && who.syncing == 0) due(who.expires);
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
