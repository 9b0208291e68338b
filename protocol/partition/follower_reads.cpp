#include "protocol/partition/follower_reads.hpp"

#include "protocol/partition/follower_refusal.hpp"
#include "schema/base/joined.hpp"
#include "schema/probes.hpp"

#include <algorithm>
#include <limits>

namespace pessoa::protocol {

namespace {

// The leader's last stable offset may count a marker that this log lacks, and without it an aborted record looks committed.
offset stable_end(const follower_view& view) {
  const auto told = view.replica.consumer_stable();
  return std::min(told, view.oldest_open_transaction.value_or(told));
}

offset limit_of(const parked_fetch& fetch, const follower_view& view) {
  return fetch.committed ? stable_end(view) : view.replica.high_watermark();
}

// Every acknowledged record is in the log of each in-sync replica, though that may not have heard of its commit.
offset end_max(const parked_fetch& fetch, const follower_view& view) {
  const auto end = std::max(view.replica.log_end(), view.replica.leader_high_watermark());
  return fetch.committed ? view.oldest_open_transaction.value_or(end) : end;
}

} // namespace

error follower_reads::refusal(const std::string& why) const { return follower_refusal(key_, why); }

result<void> follower_reads::check_serves(const follower_view& view) const {
  if (!view.replica.may_serve()) return refusal("it is not in sync");
  if (!view.linked) return refusal("it is cut off from the leader or the controller");
  if (lag_ && view.now - lag_->since >= lag_max) return refusal("it lags behind the leader");
  return {};
}

std::optional<uint64_t> follower_reads::position(offset at) const {
  return appended_->position(std::min(at, appended_->end()));
}

void follower_reads::read_or_nothing(read_effects& out, const parked_fetch& fetch,
                                     const follower_view& view) const {
  const auto high_watermark = view.replica.high_watermark();
  const auto log_start = view.replica.log_start();
  if (const auto limit = limit_of(fetch, view); fetch.from < limit) {
    PESSOA_PROBE("follower_served_read");
    out.emplace_back(
        read_log{fetch.id, fetch.from, limit, fetch.bytes_max, high_watermark, log_start, stable_end(view)});
  } else if (fetch.from > high_watermark && fetch.deadline <= view.now) {
    PESSOA_PROBE("fetch_ahead_of_follower");
    out.emplace_back(
        answer_fetch{fetch.id, refusal(joined("it knows of no commit beyond offset ", high_watermark))});
  } else {
    out.emplace_back(answer_fetch{fetch.id, fetch_nothing{high_watermark, log_start, node_id{-1},
                                                          stable_end(view), end_max(fetch, view)}});
  }
}

// Enough bytes are committed. A fetch that is ahead of this follower, or behind an open transaction, waits on.
void follower_reads::read_or_park(read_effects& out, parked_fetch fetch, const follower_view& view) {
  if (fetch.from < limit_of(fetch, view)) return read_or_nothing(out, fetch, view);
  fetch.awaits_stable = fetch.committed;
  fetch.due_position = position(view.replica.high_watermark()).value_or(0) + 1;
  parked_.park(fetch);
}

read_effects follower_reads::fetch(const fetch_input& input, const follower_view& view) {
  const auto& replica = view.replica;
  auto checked = check_serves(view);
  if (checked
      && (input.known_epoch.value_or(replica.epoch()) != replica.epoch()
          || input.epoch_before > replica.epoch()))
    checked = refusal(joined("it follows in epoch ", replica.epoch()));
  if (checked && input.from < replica.local_start())
    checked = refusal(joined("its log begins at offset ", replica.local_start()));
  if (!checked) return {answer_fetch{input.id, checked.error()}};
  last_fetch_ = view.now;
  auto out = update(view);
  // About older batches nothing is known, so their first byte is enough.
  const auto begin = position(input.from);
  const auto due = begin ? *begin + std::min(input.bytes_min, input.bytes_max) : 0;
  const parked_fetch waiting{input.id, input.from, input.bytes_max, due, input.deadline, input.committed};
  if (input.bytes_min == 0 || input.deadline <= view.now || parked_.size() >= parked_max_)
    read_or_nothing(out, waiting, view);
  else if (due <= position(replica.high_watermark()).value_or(0))
    read_or_park(out, waiting, view);
  else
    parked_.park(waiting);
  return out;
}

void follower_reads::appended(byte_view batch, offset high_watermark) {
  if (!appended_) return;
  // After a refused write the same batches come again.
  if (const auto end = parse_batch_header(batch).value().next_offset(); end > appended_->end())
    appended_->append(end, batch.size(), high_watermark);
}

void follower_reads::note_lag(const partition_follower& replica, instant now) {
  if (lag_ && replica.high_watermark() >= lag_->high_watermark) lag_.reset();
  if (!lag_ && replica.high_watermark() < replica.leader_high_watermark())
    lag_ = lag{replica.leader_high_watermark(), now};
}

read_effects follower_reads::update(const follower_view& view) {
  const auto& replica = view.replica;
  read_effects out;
  if (const auto serves = check_serves(view); !serves) {
    for (const auto& fetch : parked_.take_all())
      out.emplace_back(answer_fetch{fetch.id, serves.error()});
    appended_.reset(); // the log may begin anew
    return out;
  }
  if (!appended_) appended_.emplace(replica.log_end());
  if (std::exchange(local_start_, replica.local_start()) != replica.local_start())
    for (const auto& fetch : parked_.take_outside(local_start_, offset{std::numeric_limits<int64_t>::max()}))
      out.emplace_back(answer_fetch{fetch.id, refusal(joined("its log begins at offset ", local_start_))});
  if (std::exchange(high_watermark_, replica.high_watermark()) != replica.high_watermark()) {
    // Below the counted batches, every advance may be the one that a fetch waits for.
    const auto committed = position(high_watermark_);
    for (const auto& fetch : parked_.take_due(std::max<uint64_t>(committed.value_or(0), 1)))
      read_or_park(out, fetch, view);
  }
  for (const auto& fetch : parked_.take_stable(stable_end(view)))
    read_or_nothing(out, fetch, view);
  for (const auto& fetch : parked_.take_expired(view.now))
    read_or_nothing(out, fetch, view);
  return out;
}

std::optional<instant> follower_reads::next_deadline() const {
  const auto first = parked_.next_deadline();
  return first && lag_ ? std::min(*first, lag_->since + lag_max) : first;
}

} // namespace pessoa::protocol
