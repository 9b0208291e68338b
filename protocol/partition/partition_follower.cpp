#include "protocol/partition/partition_follower.hpp"

#include "schema/base/assert.hpp"
#include "schema/base/joined.hpp"
#include "schema/batch/batch_filter.hpp"
#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

struct received {
  std::vector<bytes> batches;
  std::vector<epoch_begin> new_epochs;
  offset end{0};
};

// Compaction may have left one gap in the leader's log where this log has several batches: then this log ends
// inside the gap and needs the rest of it. And an empty log may begin inside any batch, if records were
// deleted up to there.
result<void> skip_front(bytes& batch, batch_header& header, offset from, bool empty) {
  if (header.base_offset >= from || header.next_offset() <= from || !(empty || is_gap(header))) return {};
  PESSOA_TRY(auto rest, without_front(batch, from));
  batch = bytes::take(std::move(rest));
  PESSOA_TRY(header, parse_batch_header(batch));
  return {};
}

// The batches of an answer, which must follow `from` and each other, up to the epoch that is followed.
result<received> cut_batches(const bytes& data, offset from, bool empty, leader_epoch last,
                             leader_epoch newest) {
  received out;
  auto rest = data;
  while (!rest.empty()) {
    PESSOA_TRY(auto header, parse_batch_header(rest));
    if (header.size() > rest.size())
      return error{ec::corrupt_message, joined("the batch at offset ", header.base_offset, " is cut off")};
    auto batch = rest.slice(0, header.size());
    if (!batch_crc_matches(batch))
      return error{ec::corrupt_message,
                   joined("the checksum of the batch at offset ", header.base_offset, " is wrong")};
    rest = rest.slice(header.size(), rest.size() - header.size());
    PESSOA_CHECK(skip_front(batch, header, from, empty && out.batches.empty()));
    if (header.base_offset != from || header.last_offset_delta < 0 || header.epoch < last
        || header.epoch > newest)
      return error{ec::corrupt_message,
                   joined("a batch of epoch ", header.epoch, " at offset ", header.base_offset,
                          " cannot follow offset ", from, " of epoch ", last)};
    if (header.epoch > last) out.new_epochs.push_back({header.epoch, header.base_offset});
    from = header.next_offset();
    last = header.epoch;
    out.batches.push_back(std::move(batch));
  }
  out.end = from;
  return out;
}

result<evicted_part> evicted_part_of(const peer::replica_diverged& diverged) {
  evicted_part out{diverged.log_start, diverged.evicted_time, {}};
  epoch_begin last{no_epoch, no_offset};
  for (const auto& [epoch, start] : diverged.epochs) {
    if (epoch <= last.epoch || epoch > diverged.epoch || start <= last.start || start >= diverged.local_start)
      return error{ec::corrupt_message, joined("epoch ", epoch, " cannot have begun at offset ", start)};
    last = {epoch, start};
    out.lineage.push_back(last);
  }
  return out;
}

} // namespace

partition_follower::partition_follower(follower_start start)
    : start_(std::move(start)), log_start_(start_.log_start), log_end_(start_.log_end),
      durable_end_(start_.log_end),
      high_watermark_(std::clamp(start_.high_watermark, std::max(log_start_, start_.local_start), log_end_)),
      durable_start_(start_.log_start), local_start_(start_.local_start),
      durable_local_start_(start_.local_start), lineage_(start_.lineage),
      retry_delay_(start_.settings.retry_min), patience_(start_.settings.first_answer_max) {
  PESSOA_ASSERT(offset{0} <= log_start_ && local_start() <= log_end_, log_start_, local_start_, log_end_);
}

follower_effects partition_follower::begin(instant now) {
  follower_effects out;
  ask(out, now);
  return out;
}

void partition_follower::ask(follower_effects& out, instant now) {
  if (asked_ || cutting_ || stopped_ || unsynced_bytes_ >= start_.settings.unsynced_bytes_max) return;
  asked_ = now;
  retry_.reset();
  peer::replica_fetch fetch;
  fetch.key = start_.key;
  fetch.epoch = start_.epoch;
  fetch.life = start_.life;
  fetch.from = log_end_;
  fetch.last_epoch = last_epoch();
  fetch.told = matched_ ? told_ : no_offset;
  fetch.bytes_max = start_.settings.fetch_bytes_max;
  fetch.told_start = leader_start_;
  fetch.told_local_start = leader_local_start_;
  fetch.wants_room = std::exchange(wants_room_, false);
  fetch.removed = start_.removed;
  fetch.number = fetch_number_;
  if (!start_.removed) fetch.window_bytes = static_cast<uint32_t>(start_.settings.unsynced_bytes_max);
  out.push_back(send_to_leader{start_.leader, fetch});
}

void partition_follower::report(follower_effects& out) const {
  if (!matched_ || stopped_) return;
  peer::replica_progress progress;
  progress.key = start_.key;
  progress.epoch = start_.epoch;
  progress.life = start_.life;
  progress.durable_end = durable_end_;
  progress.log_start = durable_start_;
  progress.round = round_;
  // The bucket is never compacted, so tombstones have to stay while it alone has records.
  if (durable_local_start_ > durable_start_) progress.local_start = durable_local_start_;
  progress.compacted_end = progress.local_start > offset{0} ? offset{0} : start_.compacted_end;
  progress.has_consumers = has_consumers_ || stops_soon_;
  out.push_back(send_to_leader{start_.leader, progress});
}

// A fetch without any answer is repeated under its number: its answer may only be slow, and is as good as the next.
void partition_follower::abandon_fetch() {
  asked_.reset();
  if (std::exchange(pipelined_, false)) ++fetch_number_;
}

void partition_follower::retry_later(instant now) {
  abandon_fetch();
  retry_ = now + retry_delay_;
  retry_delay_ = std::min(2 * retry_delay_, start_.settings.retry_max);
}

void partition_follower::learn_high_watermark() {
  high_watermark_ = std::max(high_watermark_, std::min(told_, durable_end_));
}

// Never beyond what is committed and here.
void partition_follower::follow_start(follower_effects& out) {
  auto start = std::min(leader_start_, high_watermark_);
  if (start > log_start_) {
    log_start_ = start;
    out.push_back(move_log_start{start});
  }
}

follower_effects partition_follower::stop(const std::string& why, offset lost_from, offset committed_end) {
  stopped_ = true;
  asked_.reset();
  retry_.reset();
  return {stop_following{
      {ec::corrupt_data, joined("this copy of ", to_string(start_.key), " and the leader's (node ",
                                start_.leader, ", epoch ", start_.epoch, ") contradict: ", why)},
      lost_from,
      committed_end}};
}

// -- messages of the leader ---

follower_effects partition_follower::hear(const peer::replica_data& data, instant now) {
  follower_effects out;
  if (!means_this(data.epoch, data.life) || cutting_) return out;
  // These answer a fetch of an earlier role, or one that was abandoned.
  if (data.stays_parked && (start_.removed || data.fetch_number != fetch_number_)) return out;
  pipelined_ = pipelined_ || data.stays_parked;
  if (data.from != log_end_) {
    // The answer to a fetch that was sent twice may come twice; by then the log has gone on.
    if (!data.stays_parked) return out;
    PESSOA_PROBE("pipeline_restarted");
    abandon_fetch();
    ask(out, now);
    return out;
  }
  if (start_.removed) {
    removal_check_ = records_below(data.log_start, data.local_start, bucket_check::cause::removal);
    if (removal_check_)
      retry_later(now); // the leader's log start may pass them
    else
      matched_ = stopped_ = true;
    return out;
  }
  // The deletion of a key that this log still has may be gone from the leader's.
  if (data.purged_end > std::max(start_.purged_end, log_end_) && local_start() < log_end_)
    return stop(joined("it ends at offset ", log_end_, ", and tombstones up to ", data.purged_end,
                       " have been removed since"));
  auto got = cut_batches(data.batches, log_end_, local_start() == log_end_, last_epoch(), start_.epoch);
  if (!got.ok()) {
    retry_later(now);
    out.push_back(complain{got.error()});
    return out;
  }
  if (data.stays_parked) {
    asked_ = now;
    retry_.reset();
  } else {
    abandon_fetch();
  }
  retry_delay_ = start_.settings.retry_min;
  const bool first = !matched_;
  patience_ = start_.settings.silence_max;
  matched_ = true;
  outrun_.reset();
  told_ = std::max(told_, data.high_watermark);
  learn_high_watermark();
  if (first) report(out);
  lineage_.insert(lineage_.end(), got->new_epochs.begin(), got->new_epochs.end());
  log_end_ = got->end;
  if (!got->batches.empty()) {
    unsynced_.push_back({log_end_, data.batches.size()});
    unsynced_bytes_ += data.batches.size();
    start_.purged_end = std::max(start_.purged_end, data.purged_end);
    const purge_marks purged{start_.purged_end, data.tombstones_end, data.unclassified_end};
    out.push_back(write_batches{std::move(got->batches), data.append_time, purged, data.may_use_reserve});
  }
  leader_start_ = std::max(leader_start_, data.log_start);
  if (data.local_start > leader_local_start_) {
    leader_local_start_ = data.local_start;
    evicted_time_ = data.evicted_time;
  }
  cleaned_by_all_ = std::max(cleaned_by_all_, data.cleaned_by_all);
  leader_stable_ = std::max(leader_stable_, data.last_stable);
  consumer_stable_ = std::max(consumer_stable_, data.consumer_stable);
  follow_start(out);
  ask(out, now);
  return out;
}

offset partition_follower::end_up_to(leader_epoch epoch) const {
  for (auto& begin : lineage_)
    if (begin.epoch > epoch) return std::max(begin.start, log_start_);
  return log_end_;
}

bool partition_follower::is_covered(const peer::replica_diverged& diverged) const {
  if (matched_ || log_end_ <= diverged.log_start) return true;
  return diverged.last_epoch == last_epoch() && log_end_ <= diverged.end;
}

follower_effects partition_follower::note_outrun(const peer::replica_diverged& diverged, instant now) {
  if (!records_below(diverged.log_start, diverged.local_start, bucket_check::cause::outrun))
    return begin_anew(diverged);
  outrun_ = diverged;
  retry_later(now); // the leader's log start may pass them
  return {};
}

follower_effects partition_follower::begin_anew(const peer::replica_diverged& diverged) {
  const auto at = std::max(diverged.log_start, diverged.local_start);
  auto markers =
      diverged.last_markers.empty() ? transaction_table{} : transaction_table::decode(diverged.last_markers);
  if (!markers) return {complain{markers.error()}};
  auto producers = diverged.producers.empty() ? producer_table{} : producer_table::decode(diverged.producers);
  if (!producers) return {complain{producers.error()}};
  producers->transactions() = markers->last_markers(at);
  begin_log_at begin{at, std::move(*producers)};
  if (at > diverged.log_start) {
    auto evicted = evicted_part_of(diverged);
    if (!evicted) return {complain{evicted.error()}};
    begin.evicted = std::move(*evicted);
  }
  abandon_fetch();
  cutting_ = true;
  begun_at_ = at;
  outrun_.reset();
  return {std::move(begin)};
}

follower_effects partition_follower::hear(const peer::replica_diverged& diverged, instant now) {
  if (!means_this(diverged.epoch, diverged.life) || cutting_) return {};
  const auto begin = std::max(diverged.log_start, diverged.local_start);
  if (begin < begun_at_) return {}; // it speaks of the log that was here before
  if (begin > offset{INT64_MAX / 2} || diverged.log_start < offset{0})
    return {
        complain{{ec::corrupt_message, joined("no log begins at offset ",
                                              diverged.log_start < offset{0} ? diverged.log_start : begin)}}};
  // It has begun at the local start, with the leader's epochs. An answer that finds a difference is about the log before.
  if (begun_at_ > log_start_) return begin > log_end_ ? note_outrun(diverged, now) : follower_effects{};
  // The next record has left the leader's disk. Records here that differ from the bucket's are set aside first.
  if (begin > log_end_ && is_covered(diverged)) return note_outrun(diverged, now);
  if (matched_) return {}; // the answer to a fetch that was sent twice
  // Likewise: an answer names no newer epoch than its fetch did, and this log has been cut since.
  if (diverged.last_epoch > last_epoch()) return {};
  auto to = std::min(end_up_to(diverged.last_epoch), diverged.end);
  auto committed = std::max(high_watermark_, start_.committed_end);
  if ((to < committed && start_.in_sync && !start_.syncs_later) || to < local_start())
    return stop(joined("it would have to lose records from offset ", to, " on, and those below ", committed,
                       " are committed"),
                std::max(to, log_start_), committed);
  if (to >= log_end_) return {}; // likewise: it is cut already
  abandon_fetch();
  cutting_ = true;
  high_watermark_ = std::min(high_watermark_, to);
  start_.committed_end = std::min(start_.committed_end, to);
  start_.compacted_end = std::min(start_.compacted_end, to);
  auto first = no_epoch;
  for (const auto& begun : lineage_)
    if (begun.start <= to || first == no_epoch) first = begun.epoch;
  const bool is_in_doubt = !start_.in_sync && start_.doubt.doubts_tail(first, {last_epoch(), log_end_});
  return {truncate_log{to, committed, !start_.in_sync, is_in_doubt}};
}

follower_effects partition_follower::hear(const peer::replica_refused& refused, instant now) {
  if (means_this(refused.epoch, refused.life) && asked_) retry_later(now);
  return {};
}

follower_effects partition_follower::hear(const peer::replica_confirm& confirm, instant) {
  follower_effects out;
  if (!means_this(confirm.epoch, confirm.life)) return out;
  round_ = std::max(round_, confirm.round);
  report(out);
  return out;
}

follower_effects partition_follower::ask_again(instant now) {
  follower_effects out;
  abandon_fetch();
  retry_delay_ = start_.settings.retry_min;
  report(out);
  ask(out, now);
  return out;
}

follower_effects partition_follower::learn(bool in_sync, instant now) {
  start_.in_sync = in_sync;
  return is_content() ? follower_effects{} : ask_again(now);
}

follower_effects partition_follower::note_consumers(bool present) {
  follower_effects out;
  // That they have gone can wait for the next report.
  if (!std::exchange(has_consumers_, present) && present) report(out);
  return out;
}

follower_effects partition_follower::prepare_stop() {
  follower_effects out;
  if (!std::exchange(stops_soon_, true)) report(out);
  return out;
}

follower_effects partition_follower::ask_for_room(instant now) {
  follower_effects out;
  if (start_.removed) return out;
  wants_room_ = true;
  abandon_fetch();
  ask(out, now);
  return out;
}

// -- the log ---

follower_effects partition_follower::synced(offset durable_end, instant now) {
  PESSOA_ASSERT(durable_end <= log_end_, durable_end, log_end_);
  follower_effects out;
  while (!unsynced_.empty() && unsynced_.front().end <= durable_end) {
    unsynced_bytes_ -= unsynced_.front().bytes;
    unsynced_.pop_front();
  }
  if (durable_end > durable_end_) {
    durable_end_ = durable_end;
    learn_high_watermark();
    report(out);
    follow_start(out);
  }
  if (!retry_) ask(out, now);
  return out;
}

follower_effects partition_follower::start_moved(offset log_start) {
  follower_effects out;
  log_start_ = log_start;
  if (log_start > durable_start_) {
    durable_start_ = log_start;
    report(out);
  }
  return out;
}

follower_effects partition_follower::local_start_moved(offset local_start) {
  follower_effects out;
  local_start_ = local_start;
  eviction_refused_ = local_start <= std::max(durable_local_start_, durable_start_);
  if (local_start > durable_local_start_) {
    durable_local_start_ = local_start;
    report(out);
  }
  return out;
}

follower_effects partition_follower::look_after() {
  follower_effects out;
  eviction_refused_ = false;
  if (matched_ && !cutting_ && !stopped_) follow_start(out);
  return out;
}

follower_effects partition_follower::compacted(offset end) {
  follower_effects out;
  if (std::exchange(start_.compacted_end, end) != end) report(out);
  return out;
}

follower_effects partition_follower::write_refused(offset log_end, std::vector<epoch_begin> lineage,
                                                   instant now) {
  PESSOA_ASSERT(durable_end_ <= log_end && log_end <= log_end_, durable_end_, log_end, log_end_);
  log_end_ = log_end;
  lineage_ = std::move(lineage);
  unsynced_.clear();
  unsynced_bytes_ = 0;
  retry_delay_ = start_.settings.retry_max;
  retry_later(now);
  return {};
}

follower_effects partition_follower::log_cut(offset log_start, offset log_end,
                                             std::vector<epoch_begin> lineage, instant now,
                                             offset local_start) {
  PESSOA_ASSERT(cutting_);
  cutting_ = false;
  log_start_ = durable_start_ = log_start;
  log_end_ = durable_end_ = log_end;
  local_start_ = durable_local_start_ = local_start;
  high_watermark_ = std::clamp(high_watermark_, this->local_start(), log_end_);
  lineage_ = std::move(lineage);
  unsynced_.clear();
  unsynced_bytes_ = 0;
  follower_effects out;
  ask(out, now);
  return out;
}

// -- the bucket ---

std::optional<bucket_check> partition_follower::records_below(offset log_start, offset local_start,
                                                              bucket_check::cause why) const {
  const bucket_check check{std::max(this->local_start(), log_start), std::min(log_end_, local_start), why};
  return check.from < check.to ? std::optional{check} : std::nullopt;
}

std::optional<bucket_check> partition_follower::wanted_check() const {
  if (stopped_ || cutting_) return std::nullopt;
  if (start_.removed) return removal_check_;
  if (outrun_) return records_below(outrun_->log_start, outrun_->local_start, bucket_check::cause::outrun);
  // Never a part of the way: only where an object ends can this replica, once it leads, join the bucket to its disk.
  if (eviction_refused_ || leader_local_start_ <= local_start() || leader_local_start_ > high_watermark_)
    return std::nullopt;
  return bucket_check{local_start(), leader_local_start_, bucket_check::cause::eviction, evicted_time_};
}

follower_effects partition_follower::bucket_has(const bucket_check& checked) {
  if (stopped_ || cutting_) return {};
  if (checked.why == bucket_check::cause::eviction) {
    if (checked.from > local_start() || checked.to <= local_start() || checked.to > high_watermark_)
      return {};
    local_start_ = checked.to;
    return {move_local_start{checked.to, checked.max_time}};
  }
  const auto wanted = wanted_check();
  if (!wanted || wanted->why != checked.why || wanted->from < checked.from || wanted->to > checked.to)
    return {};
  if (outrun_) return begin_anew(*std::exchange(outrun_, std::nullopt));
  matched_ = stopped_ = true;
  return {};
}

// -- time ---

follower_effects partition_follower::tick(instant now) {
  follower_effects out;
  if (asked_ && !is_content() && now - *asked_ >= patience_) {
    patience_ = std::min(2 * patience_, start_.settings.silence_max);
    return ask_again(now);
  }
  if (retry_ && *retry_ <= now) ask(out, now);
  return out;
}

std::optional<instant> partition_follower::next_deadline() const {
  if (stopped_ || cutting_) return std::nullopt;
  if (is_content()) return std::nullopt;
  if (asked_) return *asked_ + patience_;
  return retry_;
}

std::optional<std::string> partition_follower::check_invariants() const {
  if (log_start_ > log_end_) return joined("log start ", log_start_, " > log end ", log_end_);
  if (local_start() > high_watermark_)
    return joined("local start ", local_start(), " > high watermark ", high_watermark_);
  if (durable_end_ > log_end_) return joined("durable end ", durable_end_, " > log end ", log_end_);
  if (high_watermark_ > durable_end_)
    return joined("high watermark ", high_watermark_, " > durable end ", durable_end_);
  size_t bytes = 0;
  for (auto& item : unsynced_)
    bytes += item.bytes;
  if (bytes != unsynced_bytes_) return joined(bytes, " bytes are not synced, counted are ", unsynced_bytes_);
  if (bytes >= start_.settings.unsynced_bytes_max && asked_ && !cutting_ && !matched_)
    return joined("data came before the logs were found to match");
  if (!stopped_ && !cutting_ && !asked_ && !retry_ && unsynced_bytes_ < start_.settings.unsynced_bytes_max)
    return joined("nothing is asked, and nothing will be");
  return std::nullopt;
}

} // namespace pessoa::protocol
