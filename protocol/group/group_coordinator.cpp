#include "protocol/group/group_coordinator.hpp"

#include "schema/probes.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::protocol {

namespace {

constexpr size_t groups_per_query = 256; // bounds the time for which other requests wait

// As in Kafka, the group with the empty id can have offsets, but no members.
bool can_have_offsets(const std::string& group) { return group.size() <= group_id_bytes_max; }
bool is_named(const std::string& group) { return !group.empty() && can_have_offsets(group); }

const std::string* group_of(const group_request& asked) {
  return std::visit(
      [](auto& request) -> const std::string* {
        if constexpr (requires { request.group; })
          return &request.group;
        else
          return nullptr;
      },
      asked);
}

} // namespace

// -- the table ---

void group_coordinator::begin(const std::vector<group_record>& records, instant now) {
  for (auto& record : records) {
    if (auto* r = std::get_if<generations_passed>(&record)) generations_passed_ = r->highest;
    if (std::holds_alternative<queue_changed>(record) || std::holds_alternative<progress_changed>(record))
      continue;
    std::visit(
        [&](auto& r) {
          if constexpr (requires { r.group; })
            groups_.try_emplace(r.group, r.group, generations_passed_).first->second.apply(record);
        },
        record);
  }
  for (auto which = groups_.begin(); which != groups_.end(); ++which) {
    which->second.begin(now, settings_);
    look_again(which, now);
  }
  load_transactions(records, now);
  load_queues(records, now);
}

void group_coordinator::schedule_eviction(entry which) {
  which->second.note_topics(topics_, arrivals_, decisions_);
  if (!which->second.is_idle()) return;
  evictable_after_[which->first] = decisions_.decided();
  evictions_.emplace_back(decisions_.decided(), which->first);
}

void group_coordinator::evict() {
  auto committed = decisions_.committed_so_far();
  for (; !evictions_.empty() && evictions_.front().first <= committed; evictions_.pop_front()) {
    auto& name = evictions_.front().second;
    auto newest = evictable_after_.find(name);
    if (newest == evictable_after_.end() || newest->second > committed) continue;
    evictable_after_.erase(newest);
    auto which = groups_.find(name);
    if (!which->second.is_idle() || doubts_.has_any_of(name)) continue;
    if (!which->second.is_blank()) idle_.add(which->second, settings_);
    forget_due(name);
    groups_.erase(which);
  }
}

std::optional<groups_query> group_coordinator::next_query() {
  if (reading_) return std::nullopt;
  evict();
  groups_query out;
  for (; !to_read_.empty() && out.names.size() < groups_per_query; to_read_.pop_front())
    if (waiting_.contains(to_read_.front())) out.names.push_back(std::move(to_read_.front()));
  // The clean-up goes at the pace of the log, or it would bring all groups into memory.
  if (cleaned_with_ <= decisions_.committed_so_far())
    for (auto& name : idle_.take_due(groups_per_query)) {
      cleaning_.insert(name);
      out.names.push_back(name);
    }
  out.list = !waiting_lists_.empty();
  if (std::exchange(wants_survey_, false)) out.survey = deleted_topics_;
  if (!waiting_pages_.empty()) {
    out.page = std::move(waiting_pages_.front());
    waiting_pages_.pop_front();
  }
  if (!waiting_floors_.empty()) {
    out.floors = std::move(waiting_floors_.front());
    waiting_floors_.pop_front();
  }
  reading_ = !out.names.empty() || out.list || out.survey || out.page || out.floors;
  if (!reading_) return std::nullopt;
  return out;
}

void group_coordinator::on_read(const stored_groups& found, instant now, timestamp wall) {
  reading_ = false;
  for (size_t i = 0; i < found.records.size(); ++i)
    restore(found.query.names[i], found.records[i], now, wall);
  if (found.query.survey) idle_.on_survey(found, groups_, retention_cutoff(wall), settings_);
  if (found.query.list) answer_lists(found.summaries, now);
  // A successor may have later offsets.
  if (found.query.page) decisions_.answer_proven(found.query.page->first, found.page);
  if (found.query.floors) answer_floors(*found.query.floors, found.floors);
}

void group_coordinator::restore(const std::string& name, const std::vector<group_record>& records,
                                instant now, timestamp wall) {
  if (!records.empty() && !groups_.contains(name)) {
    PESSOA_PROBE("group_read_from_table");
    auto which = groups_.try_emplace(name, name, generations_passed_).first;
    for (auto& record : records)
      which->second.apply(record);
    idle_.remove();
    schedule_eviction(which);
  }
  if (auto waited = waiting_.extract(name)) {
    for (auto& request : waited.mapped().requests)
      dispatch(request.id, request.asked, request.connection, now, wall);
    for (auto& [member, connection] : waited.mapped().lost_connections)
      lose_connection(name, member, connection, now);
  }
  if (cleaning_.erase(name) == 0) return;
  if (auto which = groups_.find(name); which != groups_.end()) clean_up(which, now, wall);
  cleaned_with_ = decisions_.decided();
}

void group_coordinator::answer_lists(const std::map<std::string, group_summary>& stored, instant now) {
  groups_listed out;
  for (auto& [name, group] : groups_)
    if (!group.is_blank()) out.groups.push_back(group.listed());
  for (auto& [name, group] : stored)
    if (!groups_.contains(name)) out.groups.push_back(group.listed);
  for (auto& [name, queue] : queues_)
    out.groups.push_back(queue.listed(now));
  std::ranges::sort(out.groups, {}, &groups_listed::group::id);
  for (auto id : std::exchange(waiting_lists_, {}))
    decisions_.answer(id, out);
}

// -- time ---

consumer_group::context group_coordinator::context(instant now, timestamp wall, uint64_t connection) {
  return {decisions_, settings_, ids_, topics_, doubts_, now, wall, connection};
}

void group_coordinator::look_again(entry which, instant earliest) {
  auto& [id, group] = *which;
  schedule_eviction(which);
  auto next = group.next_deadline();
  if (next) next = std::max(*next, earliest);
  auto known = due_by_group_.find(id);
  if (known != due_by_group_.end() && next == known->second) return;
  forget_due(id);
  if (!next) return;
  due_by_group_[id] = *next;
  due_.insert({*next, id});
}

void group_coordinator::forget_due(const std::string& group) {
  auto known = due_by_group_.find(group);
  if (known == due_by_group_.end()) return;
  due_.erase({known->second, group});
  due_by_group_.erase(known);
}

std::optional<instant> group_coordinator::next_deadline() const {
  auto first = participant_.next_deadline();
  if (!due_.empty()) first = std::min(first.value_or(instant::max()), due_.begin()->first);
  if (doubts_.next_deadline() < first.value_or(instant::max())) first = doubts_.next_deadline();
  if (!stable_fetches_.empty())
    first = std::min(first.value_or(instant::max()), stable_fetches_.front().deadline);
  return first;
}

void group_coordinator::tick(instant now, timestamp wall) {
  constexpr duration late = std::chrono::seconds{1}, pause = std::chrono::milliseconds{10};
  // While the node itself was paused it received no heartbeats, so the pause must not count against the members.
  if (!due_.empty() && now - due_.begin()->first > late) {
    auto by = now - due_.begin()->first;
    for (auto which = groups_.begin(); which != groups_.end(); ++which) {
      which->second.prolong(by, now);
      look_again(which, now);
    }
  }
  std::vector<std::string> due;
  for (auto it = due_.begin(); it != due_.end() && it->first <= now; ++it)
    due.push_back(it->second);
  for (auto& id : due) {
    forget_due(id);
    auto found = groups_.find(id);
    found->second.tick(context(now, wall));
    look_again(found, now + pause);
  }
  carry_out(participant_.tick(transactions_, now), now, wall);
}

timestamp group_coordinator::retention_cutoff(timestamp wall) const {
  return wall
         - settings_.offsets_retention.value_or(settings_.empty_group_retention)
               / std::chrono::milliseconds{1};
}

void group_coordinator::clean_up(const std::function<bool(const topic_id&)>& is_deleted, instant now,
                                 timestamp wall) {
  deleted_topics_ = idle_.topics();
  for (auto& [name, group] : groups_)
    deleted_topics_.merge(group.offsets().topics());
  for (const auto& [name, queue] : queues_)
    deleted_topics_.merge(queue.topics());
  std::erase_if(deleted_topics_, [&](auto& topic) { return !is_deleted(topic); });
  for (auto& [name, queue] : queues_)
    queue.clean_up(deleted_topics_, context(now, wall));
  for (auto it = groups_.begin(); it != groups_.end();)
    clean_up(it++, now, wall);
  expire_markers(wall);
  wants_survey_ = idle_.needs_survey(retention_cutoff(wall), deleted_topics_);
}

void group_coordinator::clean_up(entry which, instant now, timestamp wall) {
  auto& group = which->second;
  if (group.is_blank()) return;
  auto cutoff = retention_cutoff(wall);
  group.clean_up(cutoff, deleted_topics_, context(now, wall));
  if (group.is_idle() && group.offsets().empty() && group.emptied() <= cutoff) return drop(which);
  schedule_eviction(which);
}

void group_coordinator::drop(entry which) {
  auto name = which->first;
  auto records = which->second.remove_all();
  // Old members may still know a generation of this group. If the name is used again, its generations begin above it.
  generations_passed_ = std::max(generations_passed_, which->second.generation());
  records.push_back(generations_passed{generations_passed_});
  decisions_.decide(std::move(records));
  forget_due(name);
  groups_.erase(which);
  // A blank group hides the table's version until the removal is committed.
  schedule_eviction(groups_.try_emplace(name, name, generations_passed_).first);
}

// -- requests ---

consumer_group* group_coordinator::find(const std::string& group, bool wanted) {
  auto found = groups_.find(group);
  if (found != groups_.end() && !found->second.is_blank()) return &found->second;
  if (!wanted) return nullptr;
  if (found != groups_.end())
    groups_.erase(found);
  else if (groups_.size() + idle_.count() >= settings_.groups_max)
    return nullptr;
  return &groups_.try_emplace(group, group, generations_passed_).first->second;
}

void group_coordinator::handle(request_id id, const group_request& asked, uint64_t connection, instant now,
                               timestamp wall) {
  auto* group = group_of(asked);
  if (group == nullptr || !can_have_offsets(*group) || groups_.contains(*group) || queues_.contains(*group))
    return dispatch(id, asked, connection, now, wall);
  auto [waiting, is_first] = waiting_.try_emplace(*group);
  waiting->second.requests.push_back({id, asked, connection});
  if (is_first) to_read_.push_back(*group);
}

void group_coordinator::dispatch(request_id id, const group_request& asked, uint64_t connection, instant now,
                                 timestamp wall) {
  auto at = context(now, wall, connection);
  auto* group = group_of(asked);
  if (group != nullptr && dispatch_to_queue(id, *group, asked, at)) return;
  if (auto* known = group != nullptr ? find(*group) : nullptr)
    known->note_topics(topics_, arrivals_, decisions_);
  std::visit([&](auto& request) { perform(id, request, at); }, asked);
  if (group == nullptr) return;
  auto changed = groups_.find(*group);
  if (changed == groups_.end()) return;
  // A heartbeat that begins no round only moves deadlines away, as does the commit of a member: the tick finds out.
  auto* commit = std::get_if<commit_offsets>(&asked);
  const bool keeps_deadline = (std::holds_alternative<group_heartbeat>(asked)
                               && changed->second.now_in() != consumer_group::phase::joining)
                              || std::holds_alternative<fetch_offsets>(asked)
                              || (commit != nullptr && commit->generation >= 0);
  keeps_deadline ? schedule_eviction(changed) : look_again(changed, now);
}

void group_coordinator::abandon(request_id id, const std::string& group, instant now, timestamp wall) {
  if (auto waiting = waiting_.find(group); waiting != waiting_.end())
    std::erase_if(waiting->second.requests, [&](auto& request) { return request.id == id; });
  auto found = groups_.find(group);
  if (found == groups_.end()) return;
  found->second.abandon(id, context(now, wall));
  look_again(found, now);
}

void group_coordinator::attach(const std::string& group, const std::string& member, uint64_t connection) {
  if (auto found = groups_.find(group); found != groups_.end()) found->second.attach(member, connection);
}

void group_coordinator::lose_connection(const std::string& group, const std::string& member,
                                        uint64_t connection, instant now) {
  if (auto waiting = waiting_.find(group); waiting != waiting_.end())
    waiting->second.lost_connections.emplace_back(member, connection);
  auto found = groups_.find(group);
  if (found == groups_.end()) return;
  found->second.lose_connection(member, connection, now);
  look_again(found, now);
}

void group_coordinator::perform(request_id id, const join_group& asked, const consumer_group::context& at) {
  auto refuse = [&](group_error why) {
    group_joined out;
    out.error = why;
    out.member = asked.who.member;
    return out;
  };
  if (!is_named(asked.group)) return decisions_.answer(id, refuse(group_error::invalid_group_id));
  // A client with an id was a member once; no group is created for it.
  if (auto* group = find(asked.group, asked.who.member.empty())) return group->join(id, asked, at);
  if (!asked.who.member.empty()) return decisions_.answer_proven(id, refuse(group_error::unknown_member_id));
  decisions_.answer(id, refuse(group_error::group_max_size_reached));
}

void group_coordinator::perform(request_id id, const sync_group& asked, const consumer_group::context& at) {
  if (auto* group = find(asked.group)) return group->sync(id, asked, at);
  decisions_.answer_proven(id, group_synced{group_error::unknown_member_id, {}, {}, {}});
}

void group_coordinator::perform(request_id id, const group_heartbeat& asked,
                                const consumer_group::context& at) {
  if (auto* group = find(asked.group)) return group->heartbeat(id, asked, at);
  decisions_.answer_proven(id, group_acknowledged{group_error::unknown_member_id});
}

void group_coordinator::perform(request_id id, const leave_group& asked, const consumer_group::context& at) {
  if (auto* group = find(asked.group)) return group->leave(id, asked, at);
  group_left out;
  out.members.assign(asked.members.size(), group_error::unknown_member_id);
  decisions_.answer_proven(id, std::move(out));
}

void group_coordinator::perform(request_id id, const consumer_group_heartbeat& asked,
                                const consumer_group::context& at) {
  bool joins = asked.epoch == consumer_group_heartbeat::joins;
  consumer_group_heard refusal;
  refusal.member = asked.who.member;
  refusal.error = is_named(asked.group) ? group_error::group_max_size_reached : group_error::invalid_group_id;
  if (!is_named(asked.group)) return decisions_.answer(id, std::move(refusal));
  if (auto* group = find(asked.group, joins)) return group->heartbeat(id, asked, at);
  if (joins) return decisions_.answer(id, std::move(refusal));
  refusal.error = group_error::unknown_member_id;
  decisions_.answer_proven(id, std::move(refusal));
}

void group_coordinator::perform(request_id id, const commit_offsets& asked,
                                const consumer_group::context& at) {
  if (asked.transaction) return commit_in_transaction(id, asked, at);
  bool by_hand = asked.generation < 0;
  auto* group = can_have_offsets(asked.group) ? find(asked.group, by_hand) : nullptr;
  if (group != nullptr) return group->commit(id, asked, at);
  auto why = !can_have_offsets(asked.group) ? group_error::invalid_group_id
             : by_hand                      ? group_error::group_max_size_reached
                                            : group_error::illegal_generation;
  offsets_committed out;
  out.offsets.assign(asked.offsets.size(), why);
  decisions_.answer_proven(id, std::move(out));
}

void group_coordinator::perform(request_id id, const fetch_offsets& asked,
                                const consumer_group::context& at) {
  constexpr duration stable_wait_max = std::chrono::seconds{1};
  if (auto* group = find(asked.group)) {
    if (!group->is_unstable(asked)) return group->fetch(id, asked, at);
    PESSOA_PROBE("stable_fetch_waited");
    return stable_fetches_.push_back({id, asked, at.now + stable_wait_max});
  }
  consumer_group{asked.group, 0}.fetch(id, asked, at); // nothing is committed
}

void group_coordinator::perform(request_id id, const delete_offsets& asked,
                                const consumer_group::context& at) {
  if (auto* group = find(asked.group)) return group->remove(id, asked, at);
  decisions_.answer_proven(id, offsets_deleted{group_error::group_id_not_found, {}});
}

void group_coordinator::perform(request_id id, const describe_group& asked, const consumer_group::context&) {
  auto* group = find(asked.group);
  decisions_.answer(id, group != nullptr ? group->describe(topics_) : group_description{});
}

void group_coordinator::perform(request_id id, const list_groups&, const consumer_group::context&) {
  waiting_lists_.push_back(id);
}

// The table has every committed offset, also of the groups that are in memory.
void group_coordinator::perform(request_id id, const list_offsets& asked,
                                const consumer_group::context& /*at*/) {
  waiting_pages_.emplace_back(id, asked);
}

void group_coordinator::perform(request_id id, const delete_group& asked, const consumer_group::context&) {
  auto found = groups_.find(asked.group);
  if (found == groups_.end() || found->second.is_blank())
    return decisions_.answer_proven(id, group_acknowledged{group_error::group_id_not_found});
  if (found->second.has_members() || found->second.has_pending_offsets())
    return decisions_.answer(id, group_acknowledged{group_error::non_empty_group});
  drop(found);
  decisions_.answer(id, group_acknowledged{});
}

} // namespace pessoa::protocol
