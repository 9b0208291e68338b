#include "protocol/partition/partition_leader.hpp"

#include "protocol/partition/append_checks.hpp"
#include "schema/base/joined.hpp"
#include "schema/batch/timestamps_checksum.hpp"
#include "schema/error_reasons.hpp"
#include "schema/probes.hpp"

#include <algorithm>
#include <limits>

namespace pessoa::protocol {

namespace {

// Expired producers are removed at most this often, because it takes a pass over all of them.
constexpr duration expiry_interval = std::chrono::minutes{10};
constexpr duration eviction_interval = std::chrono::seconds{10};
// Longer than a coordinator waits before it repeats a marker.
constexpr duration markers_only_time = std::chrono::milliseconds{1500};
// A leader that is cut off waits for one round of confirmations at most, so that its clients can ask elsewhere.
constexpr duration cut_off_wait_max = std::chrono::milliseconds{250};

} // namespace

partition_leader::partition_leader(leader_start start)
    : key_(start.key), epoch_(start.epoch), begin_(start.log_end), log_start_(start.log_start),
      wanted_start_(start.log_start), local_start_(start.local_start), log_end_(start.log_end),
      high_watermark_(std::max(start.high_watermark, local_start())), written_end_(start.log_end),
      durable_end_(start.log_end), producers_(std::move(start.producers)),
      settings_(std::move(start.settings)), lineage_(std::move(start.lineage)),
      in_sync_(start.key, start.self, start.epoch, start.log_end, std::move(start.committed), start.now),
      appended_(start.log_end), participant_(start.key, start.epoch, settings_.round_trip),
      acknowledged_end_(start.log_start), now_(start.now) {
  PESSOA_ASSERT(offset{0} <= log_start_ && log_start_ <= log_end_, log_start_, log_end_);
  PESSOA_ASSERT(epoch_ >= leader_epoch{0}, epoch_);
  PESSOA_ASSERT(high_watermark_ <= log_end_, high_watermark_, log_end_);
  followers_may_be_late_ = start.follower_delay > duration{0};
  in_sync_.expect_followers_from(now_ + start.follower_delay);
  producers_.crop(producers_limit());
  producers_.transactions().forget_aborted_below(log_end_); // the log keeps them
  participant_.watch(transactions(), now_);
  while (!lineage_.empty() && lineage_.back().epoch >= epoch_)
    lineage_.pop_back();
  lineage_.push_back({epoch_, begin_});
  // Without other replicas in the set, durable records are committed at once.
  high_watermark_ = std::max(high_watermark_, in_sync_durable_end());
}

// -- clients ---

result<void> partition_leader::check_epoch(const std::optional<leader_epoch>& known) const {
  if (ended_) {
    return {ec::not_leader,
            joined("this node's leadership of ", to_string(key_), " in epoch ", epoch_, " is over")};
  }
  if (!known || *known == epoch_) return {};
  if (*known < epoch_) {
    PESSOA_PROBE("stale_epoch_refused");
    return {ec::fenced_leader_epoch, joined("leader epoch ", *known, " of ", to_string(key_),
                                            " is stale; the current one is ", epoch_)};
  }
  return {ec::unknown_leader_epoch,
          joined("leader epoch ", *known, " of ", to_string(key_), " is ahead of ", epoch_)};
}

result<void> partition_leader::check_in_sync() const {
  if (in_sync_.enough()) return {};
  return {ec::not_enough_replicas,
          joined(in_sync_.size(), " of the replicas of ", to_string(key_), " are in sync, and ",
                 in_sync_.needed(), " must be (min.insync.replicas)")};
}

bool partition_leader::cut_off() const {
  auto from = in_sync_.cut_off_from(durable_end_);
  return from && *from <= now_;
}

result<void> partition_leader::check_not_cut_off() const {
  if (!cut_off()) return {};
  return {ec::not_leader, joined("this node reaches neither the controller nor enough replicas of ",
                                 to_string(key_), ", so another node may lead it by now")};
}

void partition_leader::release_if_cut_off(effects& out) {
  if (!cut_off()) return;
  for (auto& item : waiting_.expire(instant::max()))
    out.push_back(answer_produce{
        item.id, error{ec::unknown_result, joined("this node was cut off from the others before offset ",
                                                  item.base(), " of ", to_string(key_), " was committed")}});
}

result<void> partition_leader::check_room(size_t bytes) const {
  // One batch may always wait: otherwise a low bound would refuse it for ever.
  if ((waiting_.empty() && held_.empty())
      || waiting_.bytes() + held_bytes_ + bytes <= settings_.waiting_bytes_max)
    return {};
  PESSOA_PROBE("overloaded");
  return {ec::overloaded, joined(waiting_.bytes(), " bytes wait for the disk in ", to_string(key_),
                                 ", at most ", settings_.waiting_bytes_max, " may")};
}

result<void> partition_leader::check_disks() const {
  if (markers_only_ && now_ < markers_only_->first) return markers_only_->second;
  if (settings_.config.may_use_reserve || !in_sync_.is_short_of_space()) return {};
  PESSOA_PROBE("followers_full_refused");
  return {ec::disk_full, joined("fewer than ", in_sync_.needed(), " in-sync replicas of ", to_string(key_),
                                " have free disk space (min.insync.replicas)")};
}

result<void> partition_leader::check_room_for_producer(const batch_header& header) const {
  if (producers_.size() < producers_limit() || !header.idempotent()
      || producers_.find(header.producer) != nullptr)
    return {};
  return error{
      ec::overloaded,
      joined(producers_.size(), " idempotent producers have written to ", to_string(key_),
             " within 15 minutes: reuse producers, or raise the nodes' --producers-max above that number"),
      error_reason::too_many_producers};
}

effects partition_leader::produce(const produce_input& input, instant now, timestamp wall) {
  now_ = now;
  expire_producers(now, wall);
  if (input.restored) return restore(input, wall);
  auto out = decide(input, std::min(input.deadline, now + participant::wait_max), wall);
  if (input.facts.header.transactional()) tell_coordinators(out);
  summon_followers(out);
  return out;
}

effects partition_leader::decide(const produce_input& input, instant grant_deadline, timestamp wall) {
  const auto now = now_;
  auto refuse = [&](const error& why) { return effects{answer_produce{input.id, why}}; };
  auto& header = input.facts.header;
  PESSOA_ASSERT(header.record_count > 0 && header.last_offset_delta == header.record_count - 1,
                header.record_count, header.last_offset_delta);
  if (auto checked = check_epoch(input.known_epoch); !checked.ok()) return refuse(checked.error());
  if (failure_) return refuse(*failure_);
  if (auto checked = check_transaction(input); !checked.ok()) return refuse(checked.error());
  // Before the topic's checks, unlike Kafka: a duplicate is recognised even if the settings have changed
  // since.
  if (auto* original = find_duplicate(producers_, header)) return repeat(input, *original);
  // The coordinator knows whether a transaction is the owner's, and says so with the grant.
  if (const auto& owner = settings_.config.ownership.owner; !owner.empty() && !header.transactional())
    return refuse(owned_by(settings_.config.owned_name, owner));
  if (auto checked = input.dead_letters ? check_dead_letter_target(settings_.config)
                                        : check_append(input.facts, settings_.config, wall);
      !checked.ok())
    return refuse(checked.error());
  if (input.refusal) return refuse(*input.refusal);
  if (auto checked = check_connection(input); !checked.ok()) return refuse(checked.error());
  if (header.transactional())
    if (auto held = hold_for_grant(input, grant_deadline)) return std::move(*held);
  // A later leader may have stored the batches in between, and librdkafka ends at this error.
  auto refuse_sequence = [&](const error& why) {
    if (auto leads = check_not_cut_off(); !leads.ok()) return refuse(leads.error());
    if (!in_sync_.confirmed(round_)) {
      auto out = refuse(
          {ec::not_leader, "the followers of " + to_string(key_) + " have not confirmed this leader yet"});
      for (const auto& [follower, known] : in_sync_.followers())
        ask_to_confirm(out, follower);
      may_query_epoch_ = true;
      ask_controller_to_confirm(out);
      return out;
    }
    PESSOA_PROBE("out_of_order_refused");
    return refuse(why);
  };
  if (auto checked = refused_.check(header, now); !checked.ok()) {
    PESSOA_PROBE("held_behind_a_refusal");
    const auto& why = checked.error();
    return why.code == ec::out_of_order_sequence ? refuse_sequence(why) : refuse(why);
  }
  if (input.follows_unacknowledged) {
    if (auto checked = check_predecessor(producers_, header); !checked.ok()) {
      PESSOA_PROBE("first_batch_missing");
      return refuse(checked.error());
    }
  } else if (input.level != acks::none && may_have_overtaken(producers_, header, begin_)) {
    if (auto checked = refused_.defer_once(header, now, settings_.producers_max); !checked.ok()) {
      PESSOA_PROBE("overtaking_batch_deferred");
      return refuse(checked.error());
    }
  }
  if (auto checked = admit(producers_, header); !checked.ok()) {
    return refuse_sequence(checked.error());
  }
  auto admitted = check_not_cut_off();
  if (admitted.ok()) admitted = check_disks();
  if (admitted.ok()) admitted = check_room_for_producer(header);
  if (admitted.ok() && input.level == acks::all) admitted = check_in_sync();
  if (admitted.ok()) admitted = check_room(waiting_produce::bookkeeping_bytes + header.size());
  if (!admitted.ok()) {
    if (input.level != acks::none) refused_.note(header, admitted.error().code, now, settings_.producers_max);
    return refuse(admitted.error());
  }
  takes_restored_ = false;
  if (header.idempotent()) producers_used_ = now;
  if (header.transactional() && !input.adds_partition) connections_[header.producer] = input.connection;
  return append(input, wall);
}

effects partition_leader::append(const produce_input& input, timestamp wall) {
  auto stamp = input.restored ? stamping{} : stamping_for(input.facts, settings_.config);
  auto header = input.facts.header;
  PESSOA_ASSERT(log_end_.value() <= std::numeric_limits<int64_t>::max() - header.record_count, log_end_);
  header.base_offset = log_end_;
  header.epoch = epoch_;
  if (!input.restored)
    header.attributes =
        static_cast<int16_t>(stamp.append_time ? header.attributes | 0x08 : header.attributes & ~0x08);
  header.max_timestamp = stamp.append_time ? wall : input.facts.max_timestamp;
  // The CRC that the stored batch will have, so that all replicas remember the same fingerprint.
  if (header.transactional())
    header.crc =
        batch_fingerprint(input.facts.header) ^ timestamps_checksum(header, header.log_append_time());

  producers_.apply(header, wall);
  refused_.admitted(header);
  if (log_end_ == durable_end_) disk_waits_since_ = now_;
  auto base = log_end_;
  log_end_ = header.next_offset();
  appended_.append(log_end_, header.size(), high_watermark_);
  auto append_time = stamp.append_time ? wall : no_timestamp;
  auto alone = waiting_.empty();
  waiting_.add(
      {input.id, input.level, header, append_time, input.deadline, false, input.level == acks::none});
  if (alone) waiting_bytes_allowed_ = waiting_.bytes();

  effects out;
  if (input.level == acks::none)
    out.push_back(answer_produce{input.id, produced{no_offset, append_time, log_start_}});
  out.push_back(append_batch{input.id, base, epoch_, wall, stamp.append_time, stamp.max_timestamp});
  return out;
}

effects partition_leader::repeat(const produce_input& input, const producer_batch& original) {
  PESSOA_PROBE("dedup_hit");
  if (original.last_offset < begin_) PESSOA_PROBE("dedup_hit_after_restart");
  if (original.last_offset < std::min(begin_, log_start_)) PESSOA_PROBE("dedup_hit_removed");
  if (original.last_offset < high_watermark_
      || (input.level == acks::leader && original.last_offset < durable_end_)) {
    return {answer_produce{input.id, produced{original.first_offset, original.time, log_start_, true}}};
  }
  if (input.level == acks::none)
    return {answer_produce{input.id, produced{no_offset, original.time, log_start_, true}}};
  // Not unknown_result, after which Kafka's clients would repeat it here without looking for the leader.
  if (auto checked = check_not_cut_off(); !checked.ok()) return {answer_produce{input.id, checked.error()}};
  if (auto checked = check_room(waiting_produce::bookkeeping_bytes); !checked.ok()) {
    return {answer_produce{input.id, checked.error()}};
  }
  PESSOA_PROBE("dedup_hit_waits");
  auto header = input.facts.header;
  header.base_offset = original.first_offset;
  waiting_.add({input.id, input.level, header, original.time, input.deadline, true, false});
  return {};
}

void partition_leader::answer(effects& out, const waiting_produce& item) {
  PESSOA_ASSERT(item.end() <= (item.level == acks::all ? high_watermark_ : durable_end_), item.end(),
                high_watermark_, durable_end_);
  acknowledged_end_ = std::max(acknowledged_end_, item.end());
  out.push_back(answer_produce{item.id, produced{item.base(), item.append_time, log_start_, item.duplicate}});
}

error partition_leader::out_of_range(offset from) const {
  return {ec::offset_out_of_range, joined("offset ", from, " is outside the log, which goes from ",
                                          log_start_, " to ", high_watermark_)};
}

error partition_leader::not_serving() const {
  if (serves())
    return {ec::leader_not_available,
            joined("too few replicas of ", to_string(key_),
                   " confirm that this node still leads it, so its end is unknown")};
  return {ec::leader_not_available,
          joined("epoch ", epoch_, " of ", to_string(key_), " begins at offset ", begin_,
                 ", and the in-sync replicas have confirmed only what lies below ", high_watermark_)};
}

void partition_leader::read_or_nothing(effects& out, const parked_fetch& fetch) const {
  const auto id = fetch.id;
  const auto limit = fetch.committed ? last_stable() : high_watermark_;
  if (!serves()) {
    out.push_back(answer_fetch{id, not_serving()});
  } else if (fetch.from < local_start_) {
    out.push_back(read_evicted{id, high_watermark_, log_start_, last_stable()});
  } else if (fetch.from < limit) {
    out.push_back(
        read_log{id, fetch.from, limit, fetch.bytes_max, high_watermark_, log_start_, last_stable()});
  } else {
    out.push_back(answer_fetch{id, fetch_nothing{high_watermark_, log_start_}});
  }
}

// Enough is committed for this fetch, but it may lie behind an open transaction.
void partition_leader::wake(effects& out, parked_fetch fetch) {
  fetch.awaits_stable = fetch.committed && fetch.from >= last_stable();
  fetch.awaits_stable ? parked_.park(fetch) : read_or_nothing(out, fetch);
}

effects partition_leader::fetch(const fetch_input& input, instant now) {
  effects out;
  auto checked = check_epoch(input.known_epoch);
  // Written by a later leader: this one is deposed, or is still to hear that it leads again, and cannot tell what is out of range.
  if (checked.ok() && input.epoch_before > epoch_) checked = check_epoch(input.epoch_before);
  if (!checked.ok()) {
    out.push_back(answer_fetch{input.id, checked.error()});
    return out;
  }
  if (input.from < log_start_ || input.from > log_end_) {
    PESSOA_PROBE("fetch_out_of_range");
    out.push_back(answer_fetch{input.id, out_of_range(input.from)});
    return out;
  }
  // Not offset_out_of_range: a client that knows no better would reset its position, and skip even more.
  if (const auto known = end_of_epoch(lineage_, log_end_, input.epoch_before);
      known.end != no_offset && known.end < input.from) {
    out.push_back(answer_fetch{
        input.id,
        error{ec::invalid_argument,
              joined("the log was truncated, and offsets ", known.end, " to ", input.from - 1,
                     ", which the reader had passed, have other records now: seek to offset ", known.end)}});
    return out;
  }
  if (const auto replica = read_replica(input)) {
    PESSOA_PROBE("fetch_redirected");
    out.push_back(answer_fetch{input.id, fetch_nothing{high_watermark_, log_start_, *replica}});
    return out;
  }
  const auto position = input.from < local_start_ ? std::nullopt : appended_.position(input.from);
  auto due = position ? *position + std::min(input.bytes_min, input.bytes_max) : 0;
  bool enough = serves() && due <= committed_position_;
  const parked_fetch waiting{input.id, input.from, input.bytes_max, due, input.deadline, input.committed};
  if ((enough && input.bytes_min == 0) || input.deadline <= now
      || parked_.size() >= settings_.parked_fetches_max)
    read_or_nothing(out, waiting);
  else if (enough)
    wake(out, waiting);
  else
    parked_.park(waiting);
  if (!serves()) {
    now_ = std::max(now_, now);
    summon_followers(out);
  }
  return out;
}

void partition_leader::forget_fetch(request_id id) { parked_.forget(id); }

effects partition_leader::await_offsets(request_id id, instant deadline, instant now) {
  if (auto checked = check_epoch(std::nullopt); !checked.ok()) return {tell_offsets{id, checked.error()}};
  now_ = now;
  if (serves() && in_sync_.confirmed(round_ + 1)) return {tell_offsets{id, {}}};
  if (deadline <= now || waiting_offsets_.size() >= settings_.parked_fetches_max)
    return {tell_offsets{id, not_serving()}};
  if (cut_off()) deadline = std::min(deadline, now + cut_off_wait_max + settings_.round_trip);
  waiting_offsets_.emplace(id, offsets_request{deadline, round_ + 1});
  effects out;
  summon_followers(out);
  confirm_epoch(out);
  return out;
}

// -- the log ---

effects partition_leader::written(offset end, instant now) {
  PESSOA_ASSERT(end <= log_end_, end, log_end_);
  now_ = std::max(now_, now);
  written_end_ = std::max(written_end_, end);
  effects out;
  feed(out);
  return out;
}

effects partition_leader::committed(offset durable_end, instant now) {
  PESSOA_ASSERT(durable_end <= log_end_, durable_end, log_end_);
  now_ = std::max(now_, now);
  disk_waits_since_ = now_;
  written_end_ = std::max(written_end_, durable_end);
  if (durable_end > durable_end_) in_sync_.leader_goes_on(std::exchange(durable_end_, durable_end), now_);
  effects out;
  advance(out);
  // acks=1 asks for this node's own sync only. Those that the high watermark has reached were answered with it.
  for (auto& item : waiting_.reach_disk(durable_end_))
    answer(out, item);
  feed(out);
  return out;
}

// The minimum over all members; it does not move while the in-sync set is too small.
offset partition_leader::in_sync_durable_end() const {
  return in_sync_.durable_end(durable_end_).value_or(offset{0});
}

void partition_leader::advance(effects& out) {
  auto reached = in_sync_durable_end();
  if (reached <= high_watermark_) return;
  high_watermark_ = reached;
  // Also repetitions of what an earlier leader wrote.
  const auto committed = waiting_.take_committed(high_watermark_);
  out.reserve(out.size() + committed.size() + std::min<size_t>(parked_.size(), 1));
  for (const auto& item : committed) {
    if (!item.answered) answer(out, item);
  }
  std::erase_if(closing_, [this](auto& each) { return each.second.marker < high_watermark_; });
  tell_coordinators(out);
  if (!serves()) return; // nothing of this epoch is committed, and consumers are told nothing
  auto position = appended_.position(high_watermark_);
  PESSOA_ASSERT(position, high_watermark_, log_end_);
  committed_position_ = *position;
  for (auto& fetch : parked_.take_due(committed_position_)) {
    PESSOA_ASSERT(fetch.from <= high_watermark_, fetch.from, high_watermark_);
    PESSOA_PROBE("parked_fetch_answered");
    wake(out, fetch);
  }
  for (auto& fetch : parked_.take_stable(last_stable()))
    read_or_nothing(out, fetch);
}

effects partition_leader::refused(const error& why, offset log_end, producer_table producers) {
  PESSOA_ASSERT(written_end_ <= log_end && log_end <= log_end_, written_end_, log_end, log_end_);
  effects out;
  PESSOA_PROBE("decided_batches_undone");
  for (auto& item : waiting_.take_undone(log_end)) {
    // A producer with acks=0 does not learn of the refusal and will not send the batch again.
    if (item.level != acks::none) refused_.note(item.header, why.code, now_, settings_.producers_max);
    if (!item.answered) out.push_back(answer_produce{item.id, why});
    // A marker may use the disk reserve only in a commit without records.
    if (item.header.control() && !settings_.config.may_use_reserve) {
      PESSOA_PROBE("marker_refused");
      markers_only_ = {now_ + markers_only_time, why};
    }
  }
  log_end_ = log_end;
  appended_.undo(log_end);
  producers_ = std::move(producers);
  producers_.crop(producers_limit());
  producers_.transactions().forget_aborted_below(log_end_);
  std::erase_if(closing_, [log_end](auto& each) { return each.second.marker >= log_end; });
  participant_.forget_markers();
  participant_.watch(transactions(), now_);
  if (ended_) return out;
  for (auto& fetch : parked_.take_outside(log_start_, log_end_)) {
    out.push_back(answer_fetch{fetch.id, out_of_range(fetch.from)});
  }
  return out;
}

effects partition_leader::failed(const error& why) {
  effects out;
  for (auto& item : waiting_.take_all()) {
    if (item.answered) continue;
    PESSOA_PROBE("answered_unknown");
    out.push_back(answer_produce{
        item.id, error{ec::unknown_result, joined("the log failed before offset ", item.base(),
                                                  " was known to be on disk (", why.message, ")")}});
  }
  refuse_held(out, why);
  if (!failure_) failure_ = why;
  return out;
}

effects partition_leader::remove_before(offset start, instant now) {
  PESSOA_ASSERT(start <= std::max(last_stable(), wanted_start_), start, last_stable());
  now_ = now;
  effects out;
  wanted_start_ = std::max(wanted_start_, start);
  feed(out);
  return out;
}

effects partition_leader::start_moved(offset log_start) {
  PESSOA_ASSERT(log_start <= high_watermark_, log_start, high_watermark_);
  effects out;
  if (log_start <= log_start_) return out;
  PESSOA_PROBE("log_start_moved");
  log_start_ = log_start;
  wanted_start_ = std::max(wanted_start_, log_start);
  for (auto& fetch : parked_.take_outside(log_start_, log_end_)) {
    out.push_back(answer_fetch{fetch.id, out_of_range(fetch.from)});
  }
  return out;
}

effects partition_leader::local_start_moved(offset local_start, instant now) {
  PESSOA_ASSERT(local_start <= high_watermark_, local_start, high_watermark_);
  effects out;
  if (local_start <= this->local_start()) return out;
  now_ = std::max(now_, now);
  local_start_ = local_start;
  // A download takes its own time, so these wait for more bytes no longer.
  if (serves())
    for (const auto& fetch : parked_.take_outside(local_start_, log_end_))
      read_or_nothing(out, fetch);
  feed(out);
  return out;
}

// -- links ---

effects partition_leader::links_changed(const reachability& links, bool may_hand_over, instant now) {
  now_ = now;
  effects out;
  if (ended_) return out;
  // The links return before the news of a successor does, so earlier confirmations count no more.
  if (cut_off()) ++round_;
  in_sync_.set_links(links, may_hand_over);
  release_if_cut_off(out);
  if (cut_off()) {
    for (auto& fetch : parked_.take_all())
      read_or_nothing(out, fetch);
    for (auto& [id, request] : waiting_offsets_)
      request.deadline = std::min(request.deadline, now + cut_off_wait_max + settings_.round_trip);
  }
  consider(out);
  return out;
}

// -- time ---

effects partition_leader::tick(instant now, timestamp wall) {
  now_ = now;
  expire_producers(now, wall);
  effects out;
  release_if_cut_off(out);
  if (!ended_) carry_out(out, participant_.tick(transactions(), now), no_epoch, wall);
  for (auto& item : waiting_.expire(now)) {
    PESSOA_PROBE("produce_timed_out");
    out.push_back(answer_produce{
        item.id,
        error{ec::timed_out, joined("offset ", item.base(), " of ", to_string(key_),
                                    " was not known to be on disk in time; it may still be written")}});
  }
  for (auto& fetch : parked_.take_expired(now)) {
    PESSOA_PROBE("fetch_timed_out");
    read_or_nothing(out, fetch);
  }
  for (auto at = waiting_offsets_.begin(); at != waiting_offsets_.end();) {
    if (at->second.deadline > now) {
      ++at;
      continue;
    }
    out.push_back(tell_offsets{at->first, not_serving()});
    at = waiting_offsets_.erase(at);
  }
  feed(out);
  consider(out);
  return out;
}

std::optional<instant> partition_leader::next_deadline() const {
  std::optional<instant> first;
  auto see = [&first](std::optional<instant> due) {
    if (due && (!first || *due < *first)) first = due;
  };
  see(waiting_.next_deadline());
  see(parked_.next_deadline());
  for (auto& [id, request] : waiting_offsets_)
    see(std::min(request.deadline, repeat_round_));
  if (ended_) return first;
  if (auto from = in_sync_.cut_off_from(durable_end_); from && waiting_.unanswered() > 0)
    see(std::max(*from, now_));
  see(participant_.next_deadline());
  see(followers_.next_deadline());
  see(ask_again_);
  // While the controller is asked, or soon will be again, nothing else is proposed.
  if (!failure_ && !asking_ && !ask_again_) {
    see(in_sync_.next_deadline(durable_end_, settings_.replica_lag_max));
    see(hand_over_deadline());
  }
  return first;
}

void partition_leader::expire_producers(instant now, timestamp wall) {
  if (!next_expiry_) next_expiry_ = now + expiry_interval;
  if (!producers_used_) producers_used_ = now;
  // Recent producers stay, so a pass may leave the table crowded.
  const bool has_grown =
      producers_.size() >= std::max(producers_with_slack(), producers_kept_ + producers_kept_ / 8 + 1);
  const bool crowded =
      has_grown
      || (std::max(producers_.size(), transactions().entries().size()) >= producers_with_slack()
          && now >= next_eviction_);
  if (!crowded && now < *next_expiry_) return;
  next_eviction_ = now + eviction_interval;
  next_expiry_ = now + expiry_interval;
  auto ms = [](auto span) { return std::chrono::duration_cast<std::chrono::milliseconds>(span).count(); };
  auto limits = producer_expiry::after(ms(settings_.producer_expiry), ms(now - *producers_used_));
  if (producers_.expire(wall, limits, settings_.producers_max) > 0) PESSOA_PROBE("producer_expired");
  producers_kept_ = producers_.size();
  refused_.expire(now);
}

// -- the end of the epoch ---

effects partition_leader::end() {
  effects out;
  if (ended_) return out;
  ended_ = true;
  for (auto& item : waiting_.take_all()) {
    if (item.answered) continue;
    out.push_back(answer_produce{
        item.id, error{ec::unknown_result, joined("leader epoch ", epoch_, " ended before offset ",
                                                  item.base(), " was known to be on disk")}});
  }
  auto over = check_epoch(std::nullopt).error();
  refuse_held(out, over);
  for (auto& fetch : parked_.take_all())
    out.push_back(answer_fetch{fetch.id, over});
  for (auto& [id, request] : std::exchange(waiting_offsets_, {}))
    out.push_back(tell_offsets{id, over});
  for (auto& due : followers_.take_all())
    refuse_follower(out, due.follower, due.fetch, ec::not_leader);
  return out;
}

void partition_leader::apply(const leader_settings& settings) {
  settings_ = settings;
  producers_.crop(producers_limit());
  waiting_bytes_allowed_ = waiting_.bytes();
  parked_fetches_allowed_ = parked_.size();
}

} // namespace pessoa::protocol
