#include "protocol/hosting/hosted_replicas.hpp"

#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::protocol {

void metadata_changes::note(const metadata_record& record) {
  if (auto* r = std::get_if<topic_created>(&record)) topics.insert(r->topic);
  if (auto* r = std::get_if<topic_deleted>(&record)) topics.insert(r->topic);
  if (auto* r = std::get_if<partitions_added>(&record)) topics.insert(r->topic);
  if (auto* r = std::get_if<topic_config_changed>(&record)) settings.insert(r->topic);
  if (auto* r = std::get_if<topic_replicas_changed>(&record)) settings.insert(r->topic);
  if (auto* r = std::get_if<topic_restored>(&record)) settings.insert(r->topic);
  if (const auto* r = std::get_if<origins_changed>(&record)) settings.insert(r->topic);
  if (const auto* r = std::get_if<columns_published>(&record)) settings.insert(r->topic);
  if (const auto* r = std::get_if<ownership_changed>(&record)) settings.insert(r->topic);
  if (const auto* r = std::get_if<compaction_requested>(&record)) settings.insert(r->topic);
  if (const auto* r = std::get_if<partition_resumed>(&record)) settings.insert(r->key.topic);
  if (const auto* r = std::get_if<hold_changed>(&record)) {
    settings.insert(r->added.begin(), r->added.end());
    settings.insert(r->released.begin(), r->released.end());
  }
  if (auto* r = std::get_if<partition_changed>(&record)) partitions.insert({r->topic, r->partition});
  if (const auto* r = std::get_if<partitions_changed>(&record))
    for (const auto& entry : r->entries)
      partitions.insert(partitions.end(), entry.key);
  if (auto* r = std::get_if<node_registered>(&record)) nodes.insert(r->node);
  if (auto* r = std::get_if<node_fenced>(&record)) nodes.insert(r->node);
  if (auto* r = std::get_if<node_unfenced>(&record)) nodes.insert(r->node);
  if (auto* r = std::get_if<node_marked>(&record)) nodes.insert(r->node);
}

namespace {

// About ten times what opening a replica and giving it a role takes.
constexpr duration follower_delay_per_replica = std::chrono::milliseconds{2};

bool is_member(const partition_state& partition, node_id node) {
  return contains(partition.replicas, node) || contains(partition.adding, node);
}

// Another replica leads, so this is not the last copy.
bool may_be_replaced(const hosted_replica& replica, const partition_state& partition, node_id self) {
  return replica.damaged && replica.reported && partition.leader != node_id{-1}
         && !contains(partition.isr, self) && !contains(partition.eligible, self);
}

bool is_ready(const hosted_replica& replica) {
  switch (replica.stage) {
  case replica_stage::waiting:
  case replica_stage::opening:
    return replica.failure.has_value(); // tried in vain before: known to have failed
  case replica_stage::open:
    return replica.failure || (replica.told && !replica.role_waits && replica.to_lead == replica.leads);
  case replica_stage::broken:
  case replica_stage::closing:
  case replica_stage::removing:
    break;
  }
  return true;
}

// Counts this round. Damage and a newer format do not pass.
bool is_due(hosted_replica& replica) {
  constexpr uint32_t pause_max = 64;
  if (replica.failure->code == ec::disk_full) return true;
  if (replica.failure->code != ec::storage_failed) return false;
  if (replica.rounds_left > 0) {
    --replica.rounds_left;
    return false;
  }
  replica.pause = std::clamp(2 * replica.pause, 1u, pause_max);
  replica.rounds_left = replica.pause;
  return true;
}

} // namespace

// -- metadata ---

hosting_effects hosted_replicas::registered(const metadata_image& image) {
  hosting_effects out;
  registered_ = true;
  for (auto& [id, topic] : image.topics())
    reconcile(image, id, out);
  assign_roles(image, out);
  open_next(out);
  return out;
}

hosting_effects hosted_replicas::changed(const metadata_image& image, const metadata_changes& what) {
  hosting_effects out;
  if (!registered_) return out;
  if (stopping_) return out;
  for (auto& id : what.topics)
    reconcile(image, id, out);
  for (auto& key : what.partitions)
    if (what.topics.count(key.topic) == 0) reconcile(image, key, out);
  for (auto& id : what.settings)
    for (auto it = all_.lower_bound({id, partition_id{0}}); it != all_.end() && it->first.topic == id; ++it)
      if (it->second.stage == replica_stage::open) out.configure.push_back(it->first);
  if (!what.nodes.empty()) {
    for (auto it = all_.begin(); it != all_.end(); ++it) {
      if (it->second.stage != replica_stage::open) continue;
      if (what.topics.count(it->first.topic) + what.partitions.count(it->first) > 0) continue; // told already
      auto* state = image.find(it->first);
      bool concerned = std::any_of(what.nodes.begin(), what.nodes.end(),
                                   [&](node_id node) { return state != nullptr && is_member(*state, node); });
      if (concerned) need_roles_.push_back(it);
    }
  }
  assign_roles(image, out);
  open_next(out);
  return out;
}

void hosted_replicas::reconcile(const metadata_image& image, const topic_id& id, hosting_effects& out) {
  if (auto* topic = image.find(id)) {
    for (size_t i = 0; i < topic->partitions.size(); ++i)
      reconcile(image, {id, partition_id{static_cast<int32_t>(i)}}, out);
    return;
  }
  std::vector<partition_key> keys;
  for (auto it = all_.lower_bound({id, partition_id{0}}); it != all_.end() && it->first.topic == id; ++it)
    keys.push_back(it->first);
  for (auto& key : keys)
    reconcile(image, key, out);
}

void hosted_replicas::reconcile(const metadata_image& image, const partition_key& key, hosting_effects& out) {
  auto* state = image.find(key);
  bool wanted = state != nullptr && is_member(*state, self_);
  auto found = all_.find(key);
  if (found == all_.end()) {
    if (!wanted) return;
    count(all_[key]);
    waiting_.push_back(key);
    return;
  }
  auto& replica = found->second;
  switch (replica.stage) {
  case replica_stage::opening:
    return; // opened() comes back here
  case replica_stage::closing:
  case replica_stage::removing:
    return; // gone() does
  case replica_stage::open:
  case replica_stage::waiting:
  case replica_stage::broken:
    break;
  }
  if (!wanted && state == nullptr) {
    PESSOA_PROBE("topic_deleted");
    return end(found, out.remove);
  }
  // A failed copy cannot be compared with the leader's.
  if (wanted ? may_be_replaced(replica, *state, self_) : replica.failure.has_value())
    return end(found, out.set_aside);
  if (replica.stage == replica_stage::open) need_roles_.push_back(found);
}

// -- roles ---

void hosted_replicas::assign_roles(const metadata_image& image, hosting_effects& out) {
  const auto due = std::exchange(need_roles_, {});
  for (const auto& which : due) {
    auto& [key, replica] = *which;
    const auto& state = *image.find(key);
    if (due.size() <= pacing_.portion) {
      tell(image, which, state, out);
      continue;
    }
    PESSOA_PROBE("role_queued");
    roles_.add(key, pacing_.since_last_write(key), state.leader == self_);
    replica.role_waits = true;
    count(replica);
  }
}

hosting_effects hosted_replicas::repeat_roles(const metadata_image& image) {
  hosting_effects out;
  for (auto each = all_.begin(); each != all_.end() && !stopping_; ++each)
    if (each->second.stage == replica_stage::open && !each->second.role_waits) need_roles_.push_back(each);
  assign_roles(image, out);
  return out;
}

hosting_effects hosted_replicas::next_roles(const metadata_image& image) {
  hosting_effects out;
  for (const auto& key : roles_.take(pacing_.portion)) {
    const auto found = all_.find(key);
    if (found->second.stage == replica_stage::open) tell(image, found, *image.find(key), out);
  }
  return out;
}

void hosted_replicas::prioritize(const partition_key& key) {
  roles_.prioritize(key);
  const auto found = all_.find(key);
  if (found == all_.end() || found->second.stage != replica_stage::waiting) return;
  if (!std::exchange(found->second.is_wanted, true)) wanted_.push_back(key);
}

void hosted_replicas::end(entry which, std::vector<partition_key>& list) {
  which->second.stage = replica_stage::removing;
  list.push_back(which->first);
  count(which->second);
}

void hosted_replicas::tell(const metadata_image& image, entry which, const partition_state& state,
                           hosting_effects& out) {
  auto& [key, replica] = *which;
  hosting_effects::role role{key, state, {}};
  const bool enough = state.isr.size() >= static_cast<size_t>(state.min_in_sync);
  for (auto* members : {&state.replicas, &state.adding}) {
    for (auto member : *members) {
      auto* node = image.find_node(member);
      if (node == nullptr || node->fenced) continue;
      if (node->marks.full && members == &state.replicas) role.full.push_back(member);
      // The leader admits no node with a full disk while it can do without.
      if (node->marks.full && enough && member != self_ && !contains(state.isr, member)) continue;
      role.lives[member] = node->life;
    }
  }
  if (auto* own = image.find_node(self_); own != nullptr && !is_member(state, self_))
    role.lives[self_] = own->life;
  // The other nodes are likely to have as many replicas, and work through them in portions too.
  if (all_.size() > pacing_.portion)
    role.follower_delay = follower_delay_per_replica * static_cast<int64_t>(all_.size());
  out.tell.push_back(std::move(role));
  if (std::exchange(replica.role_waits, false)) roles_.remove(key);
  replica.told = true;
  replica.to_lead = state.leader == self_ ? state.epoch : no_epoch;
  if (replica.to_lead == no_epoch) replica.leads = no_epoch;
  count(replica);
}

// -- logs ---

void hosted_replicas::open_next(hosting_effects& out) {
  while (!stopping_ && opening_ < opens_max_ && !waiting_.empty()) {
    auto& next = wanted_.empty() ? waiting_ : wanted_;
    auto key = next.front();
    next.pop_front();
    auto found = all_.find(key);
    if (found == all_.end() || found->second.stage != replica_stage::waiting) continue;
    found->second.stage = replica_stage::opening;
    ++opening_;
    out.open.push_back(key);
  }
}

hosting_effects hosted_replicas::opened(const metadata_image& image, const partition_key& key,
                                        std::optional<error> failure) {
  PESSOA_ASSERT(opening_ > 0, to_string(key));
  --opening_;
  hosting_effects out;
  auto& replica = all_.at(key);
  replica.failure = std::move(failure);
  replica.damaged = replica.failure && replica.failure->code == ec::corrupt_data;
  replica.stage = replica.failure ? replica_stage::broken : replica_stage::open;
  count(replica);
  if (stopping_) {
    replica.stage = replica_stage::closing;
    count(replica);
    out.close.push_back(key);
  } else {
    reconcile(image, key, out);
    assign_roles(image, out);
  }
  open_next(out);
  return out;
}

bool hosted_replicas::leading(const partition_key& key, leader_epoch epoch) {
  auto found = all_.find(key);
  if (found == all_.end() || found->second.stage != replica_stage::open || epoch != found->second.to_lead)
    return false;
  found->second.leads = epoch;
  count(found->second);
  return true;
}

void hosted_replicas::failed(const partition_key& key, const error& why, bool damaged) {
  auto found = all_.find(key);
  if (found == all_.end()) return;
  found->second.failure = why;
  found->second.damaged = found->second.damaged || damaged;
  count(found->second);
}

hosting_effects hosted_replicas::reported(const metadata_image& image, const partition_key& key) {
  hosting_effects out;
  auto found = all_.find(key);
  if (stopping_ || found == all_.end() || !found->second.failure) return out;
  found->second.reported = true;
  reconcile(image, key, out);
  assign_roles(image, out);
  return out;
}

hosting_effects hosted_replicas::released(const metadata_image& image, const partition_key& key,
                                          leader_epoch epoch) {
  hosting_effects out;
  auto found = all_.find(key);
  auto* state = image.find(key);
  if (found != all_.end() && found->second.stage == replica_stage::open && state != nullptr
      && state->epoch == epoch && !is_member(*state, self_))
    end(found, out.remove);
  return out;
}

hosting_effects hosted_replicas::gone(const metadata_image& image, const partition_key& key, bool problem) {
  auto found = all_.find(key);
  PESSOA_ASSERT(found != all_.end(), to_string(key));
  if (problem) stopped_clean_ = false;
  erase(found);
  hosting_effects out;
  if (stopping_) return out;
  reconcile(image, key, out); // it may have come back to this node meanwhile
  open_next(out);
  return out;
}

hosting_effects hosted_replicas::try_again() {
  hosting_effects out;
  if (stopping_) return out;
  for (auto& [key, replica] : all_) {
    if (replica.stage != replica_stage::broken || !is_due(replica)) continue;
    replica.stage = replica_stage::waiting;
    waiting_.push_back(key);
  }
  open_next(out);
  return out;
}

hosting_effects hosted_replicas::found(const metadata_image& image, const partition_key& key) {
  hosting_effects out;
  if (!registered_ || stopping_ || all_.count(key) > 0) return out;
  auto* state = image.find(key);
  // No record has taken away a partition that its topic never had: the metadata may be from a backup.
  if (state == nullptr && image.find(key.topic) != nullptr) return out;
  PESSOA_ASSERT(state == nullptr || !is_member(*state, self_), to_string(key));
  auto added = all_.try_emplace(key).first;
  if (state == nullptr) {
    end(added, out.remove);
    return out;
  }
  count(added->second);
  waiting_.push_back(key);
  open_next(out);
  return out;
}

result<hosting_effects> hosted_replicas::close_for_rebuild(const metadata_image& image,
                                                           const partition_key& key, bool has_damaged_batch) {
  const auto* state = image.find(key);
  // Another replica may have the records that would become gaps.
  if (state == nullptr || state->replicas != std::vector{self_} || !state->adding.empty())
    return error{ec::invalid_argument,
                 "the partition has other replicas, or is being moved: keep it here with 'pessoa topic move "
                 "TOPIC -p N --to "
                     + std::to_string(self_.value())
                     + "', accept the loss, and then run 'pessoa topic alter TOPIC --replicas N'"};
  const auto found = all_.find(key);
  if (found == all_.end()
      || (found->second.stage != replica_stage::open && found->second.stage != replica_stage::broken))
    return error{ec::leader_not_available, "the partition's log is being opened or closed"};
  auto& replica = found->second;
  if (replica.failure && !replica.damaged)
    return error{ec::invalid_argument, "the partition's disk has failed, and its records may be intact: mend "
                                       "the disk, and restart the node ("
                                           + replica.failure->message + ")"};
  if (!replica.damaged && !has_damaged_batch)
    return error{ec::election_not_needed,
                 "the partition has no known damage; 'pessoa cluster verify' reads all its records"};
  replica.stage = replica_stage::closing;
  count(replica);
  hosting_effects out;
  out.close.push_back(key);
  return out;
}

// -- the end ---

hosting_effects hosted_replicas::stop() {
  stopping_ = true;
  // A log that was never opened is as the last run left it.
  if (!registered_ && !clean_) stopped_clean_ = false;
  hosting_effects out;
  for (auto it = all_.begin(); it != all_.end();) {
    auto which = it++;
    auto& [key, replica] = *which;
    switch (replica.stage) {
    case replica_stage::waiting:
      PESSOA_PROBE("stopped_while_opening");
      if (!clean_ || replica.failure) stopped_clean_ = false; // an attempt to open it left something behind
      erase(which);
      break;
    case replica_stage::open:
    case replica_stage::broken:
      replica.stage = replica_stage::closing;
      out.close.push_back(key);
      count(replica);
      break;
    case replica_stage::opening:
    case replica_stage::closing:
    case replica_stage::removing:
      break;
    }
  }
  return out;
}

// -- counting ---

const hosted_replica* hosted_replicas::find(const partition_key& key) const {
  auto found = all_.find(key);
  return found == all_.end() ? nullptr : &found->second;
}

bool hosted_replicas::ready() const {
  // After a stop during recovery, the node is not ready: otherwise the journal with the last records of
  // unopened logs would be removed.
  return registered_ && unready_ == 0 && !stopping_;
}

void hosted_replicas::count(hosted_replica& replica, bool there) {
  auto mark = [](bool now, bool& before, size_t& number) {
    if (now && !before) ++number;
    if (!now && before) --number;
    before = now;
  };
  mark(there && !is_ready(replica), replica.counted_unready, unready_);
  mark(there && replica.failure.has_value(), replica.counted_failed, failed_);
}

void hosted_replicas::erase(entry which) {
  count(which->second, false);
  roles_.remove(which->first);
  all_.erase(which);
}

} // namespace pessoa::protocol
