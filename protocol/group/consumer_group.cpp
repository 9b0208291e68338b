#include "protocol/group/consumer_group.hpp"

#include "protocol/group/epoch_doubts.hpp"
#include "protocol/group/moved_offsets.hpp"
#include "schema/base/assert.hpp"
#include "schema/cut_offsets.hpp"
#include "schema/feature_level.hpp"
#include "schema/records/consumer_assignment.hpp"

#include <algorithm>
#include <iterator>

namespace pessoa::protocol {

namespace {

// A cut is no reader's position, so only those who await it get it.
void hide_cuts(const fetch_offsets& asked, std::vector<fetched_offset>& offsets) {
  const auto is_hidden = [&asked](const fetched_offset& each) {
    return is_cut_note(each.metadata) && !asked.awaited.contains(each.partition);
  };
  if (!asked.partitions) std::erase_if(offsets, is_hidden);
  for (auto& each : offsets)
    if (is_hidden(each)) each = {each.partition, no_offset, no_epoch, {}};
}

constexpr size_t protocols_max = 32; // that a member may know: they are compared with those of all others

// The answers of members to whom the coordinator assigns. Only the current one may say that a member is not in the group.
template <class Answer>
void tell(request_id id, Answer answer, const group_context& at) {
  bool is_out =
      answer.error == group_error::unknown_member_id || answer.error == group_error::fenced_instance_id;
  is_out ? at.out.answer_proven(id, std::move(answer)) : at.out.answer(id, std::move(answer));
}

void append(std::vector<group_record>& to, std::vector<group_record> more) {
  std::move(more.begin(), more.end(), std::back_inserter(to));
}

void decide_any(std::vector<group_record> records, const group_context& at) {
  if (!records.empty()) at.out.decide(std::move(records));
}

} // namespace

std::string member_ids::next(std::string_view client_id) {
  constexpr size_t name_bytes_max = 100;
  std::string out{client_id.substr(0, name_bytes_max)};
  if (out.empty()) out = "member";
  return out + "-" + std::to_string(life_.value()) + "-" + std::to_string(++count_);
}

// -- from the log ---

void consumer_group::apply(const group_record& record) {
  if (auto* r = std::get_if<group_changed>(&record)) {
    header_ = {*r, true};
  } else if (auto* r = std::get_if<group_member_changed>(&record)) {
    classic_.apply(*r);
  } else if (auto* r = std::get_if<reconciled_member_changed>(&record)) {
    reconciled_.apply(*r);
  } else if (auto* r = std::get_if<offset_committed>(&record)) {
    offsets_.store(*r);
  } else if (auto* r = std::get_if<offset_pending>(&record)) {
    pending_.apply(*r);
  } else if (const auto* r = std::get_if<group_topic_noted>(&record)) {
    starts_.apply(*r);
  }
}

void consumer_group::begin(instant now, const group_settings& settings) {
  reconciled_.begin(now, settings);
  classic_.begin(now);
}

std::vector<group_record> consumer_group::member_records() const {
  auto out = classic_.records();
  append(out, reconciled_.records());
  return out;
}

std::vector<group_record> consumer_group::remove_all() {
  PESSOA_ASSERT(!has_members(), header_.group);
  std::vector<group_record> out{group_removed{header_.group}};
  append(out, offsets_.remove_if([](auto&, auto) { return true; }));
  append(out, starts_.forget_if([](auto&, auto&) { return true; }));
  return out;
}

// -- requests of the classic protocol ---

void consumer_group::join(request_id id, const join_group& asked, const context& at) {
  auto refuse = [&](group_error why) {
    group_joined out;
    out.error = why;
    out.member = asked.who.member;
    at.out.answer(id, std::move(out));
  };
  if (asked.session_timeout < at.settings.session_timeout_min
      || asked.session_timeout > at.settings.session_timeout_max)
    return refuse(group_error::invalid_session_timeout);
  if (asked.protocol_type.empty() || asked.protocols.empty() || asked.protocols.size() > protocols_max)
    return refuse(group_error::inconsistent_group_protocol);
  if (!reconciled_.empty()) return join_reconciled(id, asked, at);
  classic_.join(id, asked, at);
  if (now_in() == phase::stable) noted_at_.reset();
}

void consumer_group::sync(request_id id, const sync_group& asked, const context& at) {
  if (reconciled_.empty()) return classic_.sync(id, asked, at);
  reconciled_members::call changed{at, header_.generation};
  tell(id, reconciled_.sync(asked, changed), at);
}

void consumer_group::heartbeat(request_id id, const group_heartbeat& asked, const context& at) {
  if (reconciled_.empty()) return classic_.heartbeat(id, asked, at);
  reconciled_members::call changed{at, header_.generation};
  auto told = reconciled_.heartbeat(asked, changed);
  write_down(std::move(changed), at);
  tell(id, group_acknowledged{told}, at);
}

void consumer_group::leave(request_id id, const leave_group& asked, const context& at) {
  reconciled_.empty() ? classic_.leave(id, asked, at) : leave_reconciled(id, asked, at);
}

// -- members to whom the coordinator assigns ---

void consumer_group::heartbeat(request_id id, const consumer_group_heartbeat& asked, const context& at) {
  reconciled_members::call changed{at, header_.generation};
  auto answer = [&](reconciled_members::heard heard) {
    heard.proven ? at.out.answer_proven(id, std::move(heard.answer))
                 : at.out.answer(id, std::move(heard.answer));
  };
  if (!classic_.empty()) {
    if (auto refused = reconciled_.refuse(asked, changed)) return answer(std::move(*refused));
    auto former = classic_.hand_over(changed);
    if (!former) {
      reconciled_members::heard refused;
      refused.answer.error = group_error::group_id_not_found;
      refused.answer.reason = "the members of this group share something else than the partitions of topics";
      refused.answer.member = asked.who.member;
      return answer(std::move(refused));
    }
    reconciled_.take_over(std::move(*former), changed);
    ++changed.epoch;
  }
  auto heard = reconciled_.hear(asked, changed);
  if (asked.topics || asked.pattern) noted_at_.reset();
  write_down(std::move(changed), at);
  answer(std::move(heard));
}

void consumer_group::join_reconciled(request_id id, const join_group& asked, const context& at) {
  if (auto promised = classic_.promise_id(asked, at)) return at.out.answer(id, std::move(*promised));
  bool is_new = asked.who.member.empty() || classic_.take_promised_id(asked.who.member);
  reconciled_members::call changed{at, header_.generation};
  auto joined = reconciled_.join(asked, is_new, changed);
  noted_at_.reset();
  write_down(std::move(changed), at);
  tell(id, std::move(joined), at);
}

void consumer_group::leave_reconciled(request_id id, const leave_group& asked, const context& at) {
  group_left out;
  reconciled_members::call changed{at, header_.generation};
  for (auto& who : asked.members)
    out.members.push_back(reconciled_.remove(who, changed));
  write_down(std::move(changed), at);
  at.out.answer_proven(id, std::move(out));
}

void consumer_group::write_down(reconciled_members::call changed, const context& at) {
  auto records = reconciled_.records_of(changed);
  if (records.empty()) return;
  if (reconciled_.empty()) ++changed.epoch;
  header_.emptied = reconciled_.empty() ? at.wall : no_timestamp;
  if (std::exchange(header_.generation, changed.epoch) != changed.epoch) {
    header_.protocol_type = "consumer";
    header_.protocol = reconciled_.assignor();
    header_.leader.clear();
    header_.assigned = false;
    header_.logged = true;
    records.push_back(header_.record());
  }
  if (reconciled_.all_are_classic())
    return classic_.take_over(reconciled_.give_back(), std::move(records), at);
  at.out.decide(std::move(records));
}

// -- offsets ---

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
    offset_committed record{header_.group, offset.partition, offset.next,
                            offset.epoch,  offset.metadata,  at.wall};
    if (asked.generation < 0)
      record.metadata = metadata_after_move(offsets_.find(std::vector{offset.partition}).front(), offset);
    at.doubts.complete(record, asked.generation < 0, at.topics, at.now);
    offsets_.commit(record, at.out);
    pending_.supersede(offset.partition, records);
    records.emplace_back(std::move(record));
  }
  decide_any(std::move(records), at);
  at.out.answer(id, std::move(out));
}

bool consumer_group::commit_in_transaction(request_id id, const commit_offsets& asked, const context& at) {
  const auto refused = check_transactional_commit(asked, at);
  offsets_committed out{std::vector(asked.offsets.size(), refused)};
  if (refused != group_error::none) {
    at.out.answer_proven(id, std::move(out));
    return false;
  }
  std::vector<group_record> records;
  for (auto& offset : asked.offsets)
    pending_.add({header_.group, offset.partition, asked.transaction->producer, offset.next, offset.epoch,
                  offset.metadata, at.wall, asked.transaction->epoch},
                 records);
  decide_any(std::move(records), at);
  at.out.answer(id, std::move(out));
  return !asked.offsets.empty();
}

group_error consumer_group::check_transactional_commit(const commit_offsets& asked, const context& at) const {
  const bool names_member = !asked.who.member.empty() || asked.generation >= 0;
  if (names_member) {
    auto why = reconciled_.empty() ? classic_.check_transactional_commit(asked)
                                   : reconciled_.check(asked.who, asked.generation);
    // Members of the newer protocol have no generation that a producer knows by that name.
    if (why == group_error::stale_member_epoch) why = group_error::illegal_generation;
    if (why == group_error::illegal_generation && asked.native) why = group_error::none;
    if (why != group_error::none) return why;
  }
  for (auto& offset : asked.offsets) {
    const auto why = check_commit(offset, asked, at);
    if (why == group_error::partition_moved && names_member) return group_error::illegal_generation;
    if (why == group_error::offset_metadata_too_large) return why;
  }
  return group_error::none;
}

bool consumer_group::is_unstable(const fetch_offsets& asked) const {
  if (!asked.stable || pending_.empty()) return false;
  auto is_pending = [this](const partition_key& partition) { return pending_.contains(partition); };
  if (!asked.awaited.empty()) return std::ranges::any_of(asked.awaited, is_pending);
  return !asked.partitions || std::ranges::any_of(*asked.partitions, is_pending);
}

group_error consumer_group::check_member(const commit_offsets& asked, const context& at) {
  // Consumers that choose their partitions themselves may still send a member id or an instance id. Former members
  // send a generation.
  if (asked.generation < 0 && !has_members()) return group_error::none;
  if (reconciled_.empty()) return classic_.check_commit(asked, at);
  if (auto why = reconciled_.check(asked.who, asked.generation); why != group_error::none) return why;
  return reconciled_.may_commit(asked.who.member, at.connection) ? group_error::none
                                                                 : group_error::rebalance_in_progress;
}

group_error consumer_group::check_commit(const offset_to_commit& what, const commit_offsets& asked,
                                         const context& at) const {
  if (what.metadata.size() > at.settings.offset_metadata_bytes_max)
    return group_error::offset_metadata_too_large;
  // A member that has slept through a change would put the partition back for its new owner, or undo the
  // commits of one that has left since.
  bool is_foreign = reconciled_.empty() ? classic_.belongs_to_another(what, asked.who.member)
                                        : reconciled_.belongs_to_another(what.partition, asked.who.member);
  return is_foreign ? group_error::partition_moved : group_error::none;
}

void consumer_group::fetch(request_id id, const fetch_offsets& asked, const context& at) const {
  offsets_fetched out;
  // A member that was told of a change later than it happened would begin at an old place.
  if (!reconciled_.empty() && !asked.member.empty())
    out.error = reconciled_.check({asked.member, {}}, asked.epoch);
  if (out.error == group_error::none) out.offsets = offsets_.find(asked.partitions);
  hide_cuts(asked, out.offsets);
  for (auto& each : out.offsets)
    if (asked.partitions && each.next == no_offset && starts_.is_younger(each.partition, at.topics))
      each.next = offset{0};
  if (out.error == group_error::none && is_unstable(asked)) {
    auto unstable = pending_.partitions();
    for (auto& offset : out.offsets)
      if (pending_.contains(offset.partition)) {
        offset.unstable = true;
        unstable.erase(offset.partition);
      }
    if (!asked.partitions)
      for (auto& partition : unstable)
        out.offsets.push_back({partition, no_offset, no_epoch, {}, true});
  }
  // A deposed coordinator would send the group back to where it was long ago (failures G13).
  at.out.answer_proven(id, std::move(out));
}

void consumer_group::remove(request_id id, const delete_offsets& asked, const context& at) {
  offsets_deleted out;
  if (has_members() && header_.protocol_type != "consumer")
    return at.out.answer(id, offsets_deleted{group_error::non_empty_group, {}});
  auto subscribed = subscribed_topics(at.topics);
  std::set<partition_key> unused;
  for (auto& [topic, partition] : asked.partitions) {
    bool in_use = !subscribed || subscribed->contains(topic) || pending_.contains(partition);
    out.partitions.push_back(in_use ? group_error::group_subscribed_to_topic : group_error::none);
    if (!in_use) unused.insert(partition);
  }
  remove_offsets([&](auto& partition, auto) { return unused.contains(partition); }, at);
  at.out.answer(id, std::move(out));
}

std::optional<std::set<std::string>> consumer_group::subscribed_topics(const group_topics& topics) const {
  if (reconciled_.empty()) return classic_.subscribed_topics();
  return reconciled_.subscribed_topics(topics);
}

void consumer_group::note_unsubscribed_topics(const context& at) {
  auto before = std::exchange(unsubscribed_since_, {});
  auto subscribed = has_members() && !offsets_.empty() ? subscribed_topics(at.topics) : std::nullopt;
  if (!subscribed) return;
  for (auto& topic : offsets_.topics())
    if (auto name = at.topics.name_of(topic); !name.empty() && !subscribed->contains(name))
      unsubscribed_since_[topic] = before.try_emplace(topic, at.now).first->second;
}

void consumer_group::clean_up(timestamp cutoff, const std::set<topic_id>& deleted, const context& at) {
  const auto retention = at.settings.offsets_retention;
  if (retention) note_unsubscribed_topics(at);
  auto is_unused = [&](const topic_id& topic) {
    if (!retention || !pending_.empty()) return false;
    if (!has_members()) return header_.emptied <= cutoff;
    auto since = unsubscribed_since_.find(topic);
    return since != unsubscribed_since_.end()
           && at.now - since->second >= std::min(at.settings.unsubscribed_grace, *retention);
  };
  const auto has_ended = [&](const partition_key& partition, timestamp committed) {
    return (committed <= cutoff && is_unused(partition.topic)
            && !is_cut_note(offsets_.find(std::vector{partition}).front().metadata))
           || deleted.contains(partition.topic);
  };
  remove_offsets(has_ended, at);
}

void consumer_group::remove_offsets(const committed_offsets::predicate& matches, const context& at) {
  auto records = offsets_.remove_if(matches);
  if (records.empty()) return;
  std::set<topic_id> emptied;
  for (const auto& record : records)
    emptied.insert(std::get<offset_removed>(record).partition.topic);
  for (const auto& topic : offsets_.topics())
    emptied.erase(topic);
  append(records, starts_.forget_if([&](auto&, const topic_id& id) { return emptied.contains(id); }));
  at.out.decide(std::move(records));
}

// -- topics ---

void consumer_group::note_topics(const group_topics& topics, topic_arrivals& arrivals,
                                 decision_queue& decisions) {
  const std::tuple present{topics.version(), header_.generation, offsets_.size()};
  // Members that never commit would read the young partitions again at each start.
  const bool has_no_position = is_idle() && offsets_.empty();
  if (topics.feature_level() < level_with_safe_defaults
      || (std::exchange(noted_at_, present) == present && !has_no_position))
    return;
  auto records = starts_.note(interest(topics), topics, arrivals);
  if (has_no_position) append(records, starts_.forget_if([](auto&, auto&) { return true; }));
  if (!records.empty()) decisions.decide(std::move(records));
}

group_interest consumer_group::interest(const group_topics& topics) const {
  group_interest out{{}, {}, offsets_.topics()};
  if (header_.protocol_type != "consumer") return out;
  for (const auto& record : classic_.records()) {
    const auto& who = std::get<group_member_changed>(record);
    out.subscriptions[who.member] =
        read_consumer_subscription(who.metadata).value_or(consumer_subscription{}).topics;
  }
  reconciled_.add_interest(out, topics);
  return out;
}

// -- time ---

void consumer_group::tick(const context& at) {
  if (!reconciled_.empty()) {
    reconciled_members::call changed{at, header_.generation};
    reconciled_.tick(changed);
    write_down(std::move(changed), at);
  }
  classic_.tick(at);
}

std::optional<instant> consumer_group::next_deadline() const {
  auto one = classic_.next_deadline(), other = reconciled_.next_deadline();
  return one && other ? std::min(*one, *other) : one ? one : other;
}

void consumer_group::prolong(duration by, instant now) {
  reconciled_.prolong(by);
  classic_.prolong(by, now);
}

// -- facts ---

// A group whose coordinator assigns has an assignor, and no leading member.
group_type consumer_group::type() const {
  bool is_reconciled =
      !reconciled_.empty() || (classic_.empty() && header_.leader.empty() && !header_.protocol.empty());
  return is_reconciled ? group_type::reconciled : group_type::classic;
}

std::string_view consumer_group::state_name() const {
  if (reconciled_.empty()) return classic_.state_name();
  return reconciled_.is_settled(header_.generation) ? "Stable" : "Reconciling";
}

groups_listed::group consumer_group::listed() const {
  return {header_.group, header_.protocol_type, std::string{state_name()}, type()};
}

group_description consumer_group::describe(const group_topics& topics) const {
  group_description out;
  out.state = state_name();
  out.protocol_type = header_.protocol_type;
  out.generation = header_.generation;
  out.type = type();
  if (now_in() == phase::stable || out.type == group_type::reconciled) out.protocol = header_.protocol;
  out.members = reconciled_.empty() ? classic_.describe() : reconciled_.describe(topics);
  return out;
}

} // namespace pessoa::protocol
