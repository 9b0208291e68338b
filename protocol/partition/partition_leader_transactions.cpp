// The leader as a participant of transactions: held batches, markers, and the last stable offset.
#include "protocol/partition/partition_leader.hpp"

#include "schema/base/joined.hpp"
#include "schema/probes.hpp"

#include <algorithm>
#include <iterator>

namespace pessoa::protocol {

namespace {

size_t held_size(const produce_input& input) {
  return waiting_produce::bookkeeping_bytes + input.facts.header.size();
}

} // namespace

offset partition_leader::last_stable() const {
  if (transactions().entries().empty()) return high_watermark_;
  // Markers of earlier epochs may not be committed yet, and this leader does not know which transactions they end.
  if (!serves()) return local_start();
  auto stable = std::min(high_watermark_, transactions().oldest_open().value_or(high_watermark_));
  if (!closing_.empty()) stable = std::min(stable, closing_.begin()->first);
  return std::max(stable, local_start());
}

undecided_transactions partition_leader::undecided() const {
  undecided_transactions out{high_watermark_};
  for (const auto& [first, producer] : transactions().open())
    out.firsts.push_back({producer, first});
  for (const auto& [first, closing] : closing_)
    out.firsts.push_back({closing.producer, first});
  return out;
}

// -- batches ---

result<void> partition_leader::check_transaction(const produce_input& input) {
  const auto& header = input.facts.header;
  if (!header.idempotent()) return {};
  const transactional_write write{header.producer, header.pepoch};
  if (auto checked = participant::check_epoch(transactions(), write); !checked) {
    if (header.transactional()) participant_.report_outdated(write);
    return checked;
  }
  if (auto checked = check_sequences_unused(producers_, input.facts, !input.adds_partition); !checked) {
    PESSOA_PROBE("reused_sequences_refused");
    return checked;
  }
  const auto* entry = transactions().find(header.producer);
  if (header.transactional() || entry == nullptr || !entry->is_open()) return {};
  return error{ec::invalid_transaction_state,
               joined("producer ", header.producer,
                      " has an open transaction here, and the batch is not transactional")};
}

// In the old protocol an abort keeps the epoch, so a delayed batch could join the next transaction.
result<void> partition_leader::check_connection(const produce_input& input) const {
  const auto newest = connections_.find(input.facts.header.producer);
  if (input.adds_partition || newest == connections_.end() || input.connection >= newest->second) return {};
  PESSOA_PROBE("delayed_batch_refused");
  return error{ec::disconnected, "this connection is older than the producer's newest one"};
}

std::optional<effects> partition_leader::hold_for_grant(const produce_input& input, instant grant_deadline) {
  const auto& header = input.facts.header;
  const transactional_write write{header.producer, header.pepoch, input.adds_partition,
                                  input.granted,   input.origin,  settings_.config.ownership.owner};
  const auto allowed = participant_.may_append(transactions(), write);
  if (allowed && *allowed) return std::nullopt;
  auto admitted = allowed ? check_not_cut_off() : result<void>{allowed.error()};
  if (admitted) admitted = check_room(held_size(input));
  if (!admitted) {
    refused_.note(header, admitted.error().code, now_, settings_.producers_max);
    return effects{answer_produce{input.id, admitted.error()}};
  }
  held_.emplace(input.id, held_batch{input, grant_deadline, write.owner});
  held_bytes_ += held_size(input);
  participant_.hold(transactions(), input.id, write, grant_deadline, now_);
  return effects{};
}

void partition_leader::refuse_held(effects& out, const error& why) {
  for (const auto id : participant_.release_all())
    out.emplace_back(answer_produce{id, why});
  held_.clear();
  held_bytes_ = 0;
}

// -- coordinators ---

void partition_leader::write_marker(effects& out, const transaction_marker& marker,
                                    leader_epoch coordinator_epoch, timestamp wall) {
  auto batch = make_marker_batch(marker, coordinator_epoch, wall);
  stamp_batch(batch.data(), log_end_, epoch_);
  const auto header = parse_batch_header(batch).value();
  if (const auto* entry = transactions().find(marker.producer); entry != nullptr && entry->is_open())
    closing_.emplace(entry->first, closing_transaction{marker.producer, log_end_});
  producers_.apply(header, wall, marker);
  connections_.erase(marker.producer);
  if (log_end_ == durable_end_) disk_waits_since_ = now_;
  log_end_ = header.next_offset();
  producers_.transactions().forget_aborted_below(log_end_);
  appended_.append(log_end_, header.size(), high_watermark_);
  waiting_.add({.header = header, .append_time = no_timestamp, .deadline = now_, .answered = true});
  waiting_bytes_allowed_ = std::max(waiting_bytes_allowed_, waiting_.bytes()); // markers are never refused
  out.emplace_back(append_marker{bytes::take(std::move(batch)), wall});
}

void partition_leader::carry_out(effects& out, const participant::steps& steps,
                                 leader_epoch coordinator_epoch, timestamp wall) {
  for (const auto& marker : steps.markers)
    write_marker(out, marker, coordinator_epoch, wall);
  if (steps.aborts_unknown) std::get<append_marker>(out.back()).unknown = steps.markers.back().producer;
  for (const auto& [id, granted, refusal] : steps.requests) {
    auto [input, deadline, owner] = held_.at(id);
    held_.erase(id);
    held_bytes_ -= held_size(input);
    if (refusal && refusal->code == ec::topic_owned) {
      // Another owner may take the batch, so then it is decided again.
      if (owner == settings_.config.ownership.owner)
        input.refusal = owned_by(settings_.config.owned_name, owner);
    } else if (refusal) {
      if (refusal->retriable())
        refused_.note(input.facts.header, refusal->code, now_, settings_.producers_max);
      out.emplace_back(answer_produce{id, *refusal});
      continue;
    }
    input.granted = granted;
    std::ranges::move(decide(input, deadline, wall), std::back_inserter(out));
  }
  tell_coordinators(out);
}

void partition_leader::tell_coordinators(effects& out) {
  if (ended_) return;
  participant_.committed(transactions(), high_watermark_);
  participant_.watch(transactions(), now_);
  std::ranges::move(participant_.take_messages(), std::back_inserter(out));
}

effects partition_leader::receive(const peer::transaction_message& message, instant now, timestamp wall) {
  now_ = now;
  effects out;
  if (ended_ || failure_) return out;
  carry_out(out, participant_.receive(message, transactions(), now), message.coordinator_epoch, wall);
  return out;
}

effects partition_leader::coordinators_changed(instant now) {
  now_ = now;
  effects out;
  participant_.ask_again(transactions(), now);
  tell_coordinators(out);
  return out;
}

} // namespace pessoa::protocol
