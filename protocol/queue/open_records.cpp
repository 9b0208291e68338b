#include "protocol/queue/open_records.hpp"

#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::protocol {

open_records::open_records(const queue_progress& stored, leader_epoch epoch, const queue_config& config,
                           queue_events& events, instant now)
    : config_(config), events_(events), epoch_(epoch), end_epoch_(stored.end_epoch), end_(stored.end),
      dead_(stored.dead), expired_(stored.expired), timing_(stored.timing) {
  for (const auto& [first, count, status] : stored.open)
    for (int32_t i = 0; i < count; ++i) {
      auto& record = records_.emplace_back(open_record{first + i, status});
      if (status.is_dying())
        ++dying_;
      else if (status.state == delivery_state::held)
        set_due(record, now + lock_after_claim);
      else if (status.deliveries > 0 && config_.backoff > duration{0})
        set_due(record, now + config_.delay_after(status.deliveries));
    }
}

// -- the position ---

void open_records::move_end(offset to) {
  if (to == end_) return;
  for (; !records_.empty() && records_.back().at >= to; records_.pop_back()) {
    if (records_.back().status.is_dying()) --dying_;
    forget_reason(records_.back().at);
  }
  if (timing_ && to < end_)
    timing_ = {timing_->cursor, std::min(timing_->floor, to), due_progress::uncounted};
  end_ = to;
  end_epoch_ = epoch_;
  ++version_;
}

open_record& open_records::admit(offset at) {
  PESSOA_ASSERT(at >= end_, at, end_);
  move_end(at + 1);
  return records_.emplace_back(open_record{at});
}

void open_records::expire_below(offset log_start) {
  for (auto& record : between(offset{0}, log_start - 1)) {
    if (record.status.state == delivery_state::ready) expire(record);
    if (record.key == open_record::key_state::unread) record.key = open_record::key_state::lost;
  }
  sweep();
  if (end_ >= log_start) return;
  expired_ += log_start - end_;
  untold_expired_ += log_start - end_;
  events_.expired += static_cast<uint64_t>(log_start - end_);
  move_end(log_start);
}

void open_records::expire(open_record& record) {
  ++expired_;
  ++untold_expired_;
  ++events_.expired;
  finish(record);
}

// -- due times ---

void open_records::begin_timing() {
  timing_ = {.floor = end_};
  ++version_;
}

open_record* open_records::admit_or_defer(offset at, timestamp due) {
  if (due == no_timestamp || due_position{due, at} <= timing_->cursor) {
    auto& record = admit(at);
    record.not_before = due;
    return &record;
  }
  PESSOA_PROBE("job_deferred");
  move_end(at + 1);
  ++timing_->waiting;
  ++events_.deferred;
  return nullptr;
}

bool open_records::waits(const due_job& job) const {
  return !job.is_skipped && timing_->floor <= job.position.at && job.position.at < end_;
}

void open_records::pass(const due_job& job) {
  timing_->cursor = job.position;
  ++version_;
  if (!waits(job)) return;
  PESSOA_PROBE("job_became_due");
  timing_->waiting = std::max<int64_t>(timing_->waiting - 1, 0);
  const auto place = std::ranges::lower_bound(records_, job.position.at, {}, &open_record::at);
  // A retry may have opened it.
  if (place == records_.end() || place->at != job.position.at)
    records_.insert(place, open_record{.at = job.position.at, .not_before = job.position.due});
}

void open_records::recount(offset floor, int64_t before, int64_t left) {
  const auto gone = before == due_progress::uncounted ? 0 : std::max<int64_t>(before - left, 0);
  expired_ += gone;
  untold_expired_ += gone;
  events_.expired += static_cast<uint64_t>(gone);
  timing_->floor = floor;
  timing_->waiting += left - before; // more may have been deferred meanwhile
  ++version_;
}

// -- holds ---

void open_records::hold(open_record& record, int64_t holder) {
  auto& status = record.status;
  PESSOA_ASSERT(status.state == delivery_state::ready, record.at);
  status.state = delivery_state::held;
  status.holder = holder;
  if (status.deliveries < INT16_MAX) ++status.deliveries;
  record.due = instant::max();
  ++version_;
}

void open_records::announce(std::span<const acquired_range> ranges, instant locked_until) {
  for (const auto& range : ranges)
    for (auto& record : between(range.first, range.last)) {
      set_due(record, locked_until);
      ++events_.delivered;
    }
}

void open_records::withdraw(std::span<const acquired_range> ranges) {
  for (const auto& range : ranges)
    for (auto& record : between(range.first, range.last))
      give_back(record);
}

bool open_records::acknowledge(int64_t holder, const acknowledgement& what, instant now, duration lock,
                               bool release_is_loss) {
  int64_t open = 0, held = 0;
  for (auto& record : between(what.first, what.last)) {
    if (record.is_done) continue;
    ++open;
    if (!record.is_held_by(holder) || !record.is_announced()) continue;
    if (what.deliveries != 0 && what.deliveries != record.status.deliveries) continue;
    ++held;
    switch (what.says) {
    case acknowledge_type::accept:
      ++events_.accepted;
      finish(record);
      break;
    case acknowledge_type::release:
      release_is_loss ? lose(record, now) : release(record, now);
      break;
    case acknowledge_type::reject:
      make_dying(record, delivery_state::rejected);
      break;
    case acknowledge_type::renew:
      set_due(record, now + lock);
      break;
    case acknowledge_type::give_back:
      ++events_.returned;
      give_back(record);
      break;
    }
    if (record.status.is_dying()) keep_reason(record.at, what.reason);
  }
  // A done record may be accepted again, so that an unconfirmed acceptance can be repeated.
  if (what.says == acknowledge_type::accept) return held == open && what.last < end_;
  return held - 1 == what.last - what.first;
}

void open_records::return_all(int64_t holder) {
  for (auto& record : records_)
    if (record.is_held_by(holder)) {
      ++events_.returned;
      give_back(record);
    }
}

void open_records::lose_all(int64_t holder, instant now) {
  for (auto& record : records_)
    if (record.is_held_by(holder)) lose(record, now);
}

void open_records::release(open_record& record, instant now) {
  ++events_.released;
  if (record.status.deliveries >= config_.delivery_limit)
    return make_dying(record, delivery_state::exhausted);
  record.status.suspect = false;
  make_ready(record, now + config_.delay_after(record.status.deliveries));
}

void open_records::give_back(open_record& record) {
  --record.status.deliveries;
  make_ready(record, instant::min());
}

// Only a suspect was delivered alone, so only its loss can be blamed on it.
void open_records::lose(open_record& record, instant now) {
  auto& status = record.status;
  ++events_.lost;
  if (status.deliveries <= 1) return make_ready(record, instant::min());
  if (status.suspect && status.deliveries >= config_.delivery_limit)
    return make_dying(record, delivery_state::exhausted);
  status.suspect = true;
  make_ready(record, now + config_.delay_after(status.deliveries));
}

// -- changes of state ---

void open_records::finish(open_record& record) {
  record.is_done = has_done_ = true;
  ++version_;
}

void open_records::make_ready(open_record& record, instant due) {
  record.status.state = delivery_state::ready;
  record.status.holder = 0;
  record.due = instant::min();
  if (due != instant::min() && config_.backoff > duration{0}) set_due(record, due);
  ++version_;
}

void open_records::make_dying(open_record& record, delivery_state cause) {
  record.status = {cause, record.status.deliveries};
  record.due = instant::min();
  ++dying_;
  ++version_;
}

void open_records::bury(std::span<const offset> offsets) {
  for (const auto at : offsets)
    for (auto& record : between(at, at)) {
      PESSOA_ASSERT(record.status.is_dying(), at);
      --dying_;
      ++dead_;
      ++events_.dead;
      forget_reason(at);
      finish(record);
    }
  sweep();
}

void open_records::reopen(offset at) {
  const auto place = std::ranges::lower_bound(records_, at, {}, &open_record::at);
  PESSOA_ASSERT(at < end_ && (place == records_.end() || place->at != at), at, end_);
  records_.insert(place, open_record{at});
  ++version_;
}

void open_records::count_retry(bool is_gone) {
  dead_ = std::max<int64_t>(dead_ - 1, 0);
  expired_ += is_gone ? 1 : 0;
  events_.expired += is_gone ? 1 : 0;
  ++version_;
}

void open_records::count_discard() {
  dead_ = std::max<int64_t>(dead_ - 1, 0);
  ++events_.discarded;
  ++version_;
}

void open_records::keep_reason(offset at, const std::string& reason) {
  constexpr size_t reasons_bytes_max = 1U << 20U;
  if (reason.empty() || reason_bytes_ + reason.size() > reasons_bytes_max) return;
  reason_bytes_ += reason.size();
  reasons_.emplace(at, reason);
}

void open_records::forget_reason(offset at) {
  if (const auto reason = reasons_.extract(at)) reason_bytes_ -= reason.mapped().size();
}

std::string_view open_records::reason_of(offset dying) const {
  const auto found = reasons_.find(dying);
  return found != reasons_.end() ? std::string_view{found->second} : std::string_view{};
}

void open_records::sweep() {
  if (!std::exchange(has_done_, false)) return;
  std::erase_if(records_, [](const open_record& record) { return record.is_done; });
  constexpr size_t spare_max = 1024;
  if (records_.capacity() > 4 * records_.size() + spare_max) records_.shrink_to_fit();
}

// -- time ---

void open_records::set_due(open_record& record, instant due) {
  record.due = due;
  next_due_ = std::min(next_due_, due);
}

void open_records::tick(instant now) {
  constexpr duration granularity = std::chrono::milliseconds{5}; // bounds the number of scans
  if (now < next_due_) return;
  next_due_ = instant::max();
  for (auto& record : records_) {
    if (record.due == instant::min()) continue;
    if (record.due > now) {
      next_due_ = std::min(next_due_, record.due);
    } else if (record.status.state == delivery_state::held) {
      PESSOA_PROBE("queue_lock_expired");
      lose(record, now);
    } else {
      record.due = instant::min();
    }
  }
  next_due_ = std::max(next_due_, now + granularity);
}

// -- facts ---

std::span<open_record> open_records::between(offset first, offset last) {
  const auto begin = std::ranges::lower_bound(records_, first, {}, &open_record::at);
  return {begin, std::ranges::upper_bound(begin, records_.end(), last, {}, &open_record::at)};
}

bool open_records::holds_suspect(int64_t holder) const {
  return std::ranges::any_of(records_, [holder](const open_record& record) {
    return record.status.suspect && record.is_held_by(holder);
  });
}

bool open_records::is_at_rest() const {
  return !has_dying() && std::ranges::all_of(records_, [](const open_record& record) {
    return record.due == instant::min();
  });
}

queue_progress open_records::progress() const {
  queue_progress out{end_, end_epoch_, {}, {}, dead_, expired_, {}, timing_};
  for (const auto& record : records_) {
    if (record.is_done) continue;
    auto* last = out.open.empty() ? nullptr : &out.open.back();
    if (last != nullptr && last->first + last->count == record.at && last->status == record.status)
      ++last->count;
    else
      out.open.push_back({record.at, 1, record.status});
  }
  return out;
}

} // namespace pessoa::protocol
