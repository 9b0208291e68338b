// Requests and reports of the followers, and the proposals to the controller that follow from them.
#include "protocol/partition/partition_leader.hpp"

#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

// A proposal that found no controller is sent again after this; so is another one after a refusal, because
// this node may not have applied the reason yet.
constexpr duration proposal_retry = std::chrono::milliseconds{500};
constexpr duration confirm_retry = std::chrono::milliseconds{250};

} // namespace

void partition_leader::refuse_follower(effects& out, node_id to, const peer::replica_fetch& fetch,
                                       ec why) const {
  peer::replica_refused refused;
  refused.key = key_;
  refused.epoch = fetch.epoch;
  refused.life = fetch.life;
  refused.why = why;
  out.push_back(tell_follower{to, refused});
}

std::optional<peer::replica_diverged> partition_leader::divergence(const peer::replica_fetch& fetch,
                                                                   offset start) const {
  // By epoch and offset, never by offset alone: two logs of one length may hold different records.
  auto agreed = fetch.last_epoch < leader_epoch{0}
                    ? epoch_end{fetch.last_epoch, log_end_}
                    : end_of_epoch(lineage_, log_end_, std::min(fetch.last_epoch, epoch_));
  if (fetch.from < start || agreed.epoch != fetch.last_epoch || fetch.from > agreed.end) {
    return peer::replica_diverged{key_, epoch_, fetch.life, agreed.epoch, agreed.end, log_start_};
  }
  return std::nullopt;
}

// Empty data tells a removed replica that all its records are on this disk or in the bucket, so that it may delete them.
void partition_leader::answer_removed(effects& out, node_id to, const peer::replica_fetch& fetch) const {
  if (auto diverged = divergence(fetch, log_start_)) return out.push_back(tell_follower{to, *diverged});
  if (fetch.from > durable_end_) return refuse_follower(out, to, fetch, ec::leader_not_available);
  peer::replica_data answer{key_, epoch_, fetch.life, fetch.from, {}, no_timestamp};
  answer.log_start = log_start_;
  answer.local_start = local_start_;
  out.push_back(tell_follower{to, std::move(answer)});
}

effects partition_leader::follower_asks(node_id follower, const peer::replica_fetch& fetch, instant now) {
  now_ = now;
  effects out;
  if (auto checked = check_epoch(fetch.epoch); !checked.ok()) {
    refuse_follower(out, follower, fetch, checked.error().code);
    return out;
  }
  if (fetch.removed) {
    followers_.drop(follower);
    answer_removed(out, follower, fetch);
    return out;
  }
  if (!in_sync_.hear(follower, fetch.life, now)) {
    // An earlier life, or a replica that this node does not know of yet.
    if (!in_sync_.followers().contains(follower))
      refuse_follower(out, follower, fetch, ec::unknown_leader_epoch);
    return out;
  }
  room_requested_ = room_requested_ || fetch.wants_room;
  if (auto diverged = divergence(fetch, local_start())) {
    followers_.drop(follower);
    const bool begins_anew = fetch.from < local_start();
    if (begins_anew && local_start_ > log_start_) diverged->local_start = local_start_;
    return {tell_follower{follower, *diverged, begins_anew}};
  }
  in_sync_.matched(follower);
  auto parked = fetch;
  // Each fetch of a replica that a move adds is paced by both nodes.
  if (contains(in_sync_.committed().state.adding, follower)) parked.window_bytes = 0;
  followers_.park(follower, parked);
  feed(out);
  consider(out);
  return out;
}

effects partition_leader::follower_read(node_id follower, const std::optional<sent_batches>& sent,
                                        instant now) {
  now_ = now;
  followers_.read_ended(follower, sent);
  effects out;
  feed(out);
  return out;
}

effects partition_leader::follower_reports(node_id follower, const peer::replica_progress& progress,
                                           instant now) {
  now_ = now;
  effects out;
  if (ended_ || progress.epoch != epoch_ || !in_sync_.hear(follower, progress.life, now)) return out;
  const bool first = !in_sync_.followers().at(follower).reported;
  if (progress.durable_end > durable_end_) PESSOA_PROBE("follower_synced_first");
  in_sync_.progressed(follower, std::min(progress.durable_end, written_end_), durable_end_, now);
  in_sync_.begins_at(follower, progress.log_start, progress.local_start);
  in_sync_.compacted(follower, progress.compacted_end);
  in_sync_.confirms(follower, progress.round);
  followers_.reported(follower, progress.durable_end, progress.has_consumers);
  if (first && !waiting_offsets_.empty()) ask_to_confirm(out, follower);
  advance(out);
  feed(out);
  consider(out);
  return out;
}

std::optional<node_id> partition_leader::read_replica(const fetch_input& input) const {
  if (input.nearby.empty() || !serves() || input.from < std::max(wanted_start_, local_start_)
      || input.from > high_watermark_)
    return std::nullopt;
  for (const auto node : input.nearby) {
    const auto found = in_sync_.followers().find(node);
    if (found == in_sync_.followers().end() || !contains(in_sync_.committed().state.isr, node)) continue;
    const auto& known = found->second;
    if (known.reported && std::max(known.log_start, known.local_start) <= input.from
        && input.from <= known.durable_end)
      return node;
  }
  return std::nullopt;
}

offset partition_leader::removable() const {
  return std::min(wanted_start_, in_sync_.log_start().value_or(offset{0}));
}

effects partition_leader::learn(const committed_partition& committed, instant now) {
  now_ = now;
  effects out;
  if (ended_) return out;
  in_sync_.learn(committed.state, committed.lives, now);
  in_sync_.set_full_disks(committed.full);
  followers_.keep_only(in_sync_.committed().state.replicas);
  if (!in_sync_.outstanding()) ask_again_.reset(); // what a refusal was for is known by now
  advance(out);
  feed(out);
  consider(out);
  return out;
}

effects partition_leader::proposal_answered(const std::optional<partition_changed>& committed, instant now) {
  now_ = now;
  asking_ = false;
  effects out;
  if (ended_) return out;
  auto& proposal = in_sync_.outstanding();
  // This node may be unable to store the record about its successor, so the answer has to send the clients on.
  if (committed && committed->epoch > epoch_ && (hands_over_ || committed->leader != in_sync_.self()))
    return end();
  // Each refusal is a record.
  if (hands_over_ && committed) disk_waits_since_ = now;
  const bool accepted =
      !proposal
      || (committed && committed->epoch == epoch_ && proposal->isr.size() == committed->isr.size()
          && std::all_of(proposal->isr.begin(), proposal->isr.end(), [&](auto& member) {
               return std::count(committed->isr.begin(), committed->isr.end(), member.node) > 0;
             }));
  if (committed) {
    auto state = state_of(*committed);
    if (state.min_in_sync == 0) state.min_in_sync = in_sync_.needed();
    in_sync_.learn(state, {}, now);
    advance(out);
    feed(out);
  }
  if (!accepted) ask_again_ = now + proposal_retry;
  consider(out);
  return out;
}

// Only a report shows that the follower's release knows the message.
void partition_leader::ask_to_confirm(effects& out, node_id follower) const {
  auto& known = in_sync_.followers().at(follower);
  if (known.reported && known.round < round_)
    out.push_back(tell_follower{follower, peer::replica_confirm{key_, epoch_, known.life, round_}});
}

void partition_leader::ask_controller_to_confirm(effects& out) {
  if (querying_epoch_ || !may_query_epoch_ || !in_sync_.needs_controller_for(round_)) return;
  querying_epoch_ = true;
  out.push_back(query_epoch{in_sync_.epoch_query(), round_});
}

effects partition_leader::epoch_query_answered(int64_t round,
                                               const std::optional<partition_changed>& committed,
                                               instant now) {
  now_ = now;
  querying_epoch_ = false;
  effects out;
  if (ended_) return out;
  may_query_epoch_ = committed && committed->epoch == epoch_;
  if (may_query_epoch_) in_sync_.controller_confirms(round);
  confirm_epoch(out);
  return out;
}

// The message names no incarnation, so it is only for the follower's node.
void partition_leader::summon_followers(effects& out) {
  if (!std::exchange(followers_may_be_late_, false)) return;
  in_sync_.expect_followers_from(now_);
  for (const auto node : in_sync_.committed().state.isr) {
    const auto known = in_sync_.followers().find(node);
    if (known == in_sync_.followers().end() || known->second.fetched) continue;
    PESSOA_PROBE("follower_summoned");
    out.push_back(tell_follower{node, peer::replica_confirm{key_, epoch_, incarnation{}, 0}});
  }
}

// A leader that is cut off does not hear of its successor, and would report an end that consumers have passed.
void partition_leader::confirm_epoch(effects& out) {
  bool wants_round = false;
  for (auto at = waiting_offsets_.begin(); at != waiting_offsets_.end();) {
    if (serves() && in_sync_.confirmed(at->second.round)) {
      out.push_back(tell_offsets{at->first, {}});
      at = waiting_offsets_.erase(at);
    } else {
      wants_round = wants_round || at->second.round > round_;
      ++at;
    }
  }
  if (waiting_offsets_.empty()) return;
  // All requests that arrive during one round share the next.
  const bool is_confirmed = in_sync_.confirmed(round_);
  if (now_ >= repeat_round_ || (wants_round && is_confirmed)) {
    if (!is_confirmed) in_sync_.round_timed_out(round_);
    if (wants_round) ++round_;
    repeat_round_ = now_ + confirm_retry + 4 * settings_.round_trip;
    may_query_epoch_ = true;
    for (auto& [follower, known] : in_sync_.followers())
      ask_to_confirm(out, follower);
  }
  ask_controller_to_confirm(out);
}

void partition_leader::feed(effects& out) {
  if (ended_) return;
  if (log_end_ > begin_ || wanted_start_ > log_start_) summon_followers(out);
  confirm_epoch(out);
  const auto all_due = followers_.take_due(wanted_start_, local_start_to_tell(), written_end_,
                                           high_watermark_, cleaned_by_all(), now_);
  out.reserve(out.size() + all_due.size());
  for (const auto& due : all_due) {
    if (due.data) {
      // check_disks() lets nothing more in, so this is bounded. Without these records nothing commits, and nothing is deleted.
      const bool may_use_reserve = due.fetch.from >= high_watermark_ && in_sync_.is_short_of_space();
      out.push_back(read_for_follower{due.follower, due.fetch, written_end_,
                                      std::min<size_t>(due.fetch.bytes_max, settings_.follower_bytes_max),
                                      high_watermark_, wanted_start_, cleaned_by_all(), compactable_end(),
                                      may_use_reserve, due.fetch.window_bytes > 0, last_stable(),
                                      local_start_to_tell()});
      continue;
    }
    peer::replica_data news;
    news.key = key_;
    news.epoch = epoch_;
    news.life = due.fetch.life;
    news.from = due.fetch.from;
    news.append_time = no_timestamp;
    news.high_watermark = high_watermark_;
    news.log_start = wanted_start_;
    news.cleaned_by_all = cleaned_by_all();
    news.last_stable = compactable_end();
    news.fetch_number = due.fetch.number;
    news.stays_parked = due.fetch.window_bytes > 0;
    news.consumer_stable = last_stable();
    news.local_start = local_start_to_tell();
    out.push_back(tell_follower{due.follower, news});
  }
}

std::optional<instant> partition_leader::hand_over_deadline() const {
  if (log_end_ == durable_end_ || !in_sync_.can_spare_leader()) return std::nullopt;
  return disk_waits_since_ + settings_.replica_lag_max;
}

void partition_leader::consider(effects& out) {
  if (ended_ || asking_ || (ask_again_ && now_ < *ask_again_)) return;
  ask_again_.reset();
  auto request = in_sync_.outstanding();
  if (!request && !failure_) {
    request = in_sync_.propose(wanted_start_, high_watermark_, durable_end_, settings_.replica_lag_max, now_);
    // Members that lag or have lost records leave first, so that none of them is elected.
    auto due = hand_over_deadline();
    hands_over_ = !request && due && *due <= now_;
    if (hands_over_) request = in_sync_.propose_hand_over();
    hands_over_for_links_ = false;
    if (!request) {
      request = in_sync_.propose_successor(durable_end_, settings_.replica_lag_max, now_);
      hands_over_ = hands_over_for_links_ = request.has_value();
    }
  }
  if (!request) return;
  asking_ = true;
  out.push_back(propose_in_sync{*request});
}

} // namespace pessoa::protocol
