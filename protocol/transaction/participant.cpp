#include "protocol/transaction/participant.hpp"

#include "schema/base/joined.hpp"
#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

constexpr duration grant_backoff_min = std::chrono::milliseconds{25},
                   grant_backoff_max = std::chrono::milliseconds{400};

int64_t last_number(const transaction_table& table, producer_id producer) {
  const auto* entry = table.find(producer);
  return entry != nullptr ? entry->number : 0;
}

error grant_refusal(ec code, const transactional_write& write) {
  if (code == ec::transactional_id_denied)
    return {code, joined(write.origin.principal,
                         " lacks the right 'write' on the transactional id of producer ", write.producer)};
  const char* why =
      code == ec::producer_fenced ? "is fenced: its transaction has timed out, or a newer instance has begun"
      : code == ec::unknown_producer ? "has no transactional id"
                                     : "has not added this partition or group to an open transaction";
  return {code, joined("producer ", write.producer, " with epoch ", write.epoch, " ", why)};
}

bool needs_authorization(const transactional_write& write) {
  return !write.origin.principal.empty() || !write.owner.empty();
}

bool shares_authorization(const transactional_write& a, const transactional_write& b) {
  return a.origin == b.origin && a.owner == b.owner;
}

// It keeps the number, so that the coordinator's next marker still counts.
transaction_marker orphan_abort(producer_id producer, const transaction_entry& entry) {
  PESSOA_PROBE("unknown_transaction_aborted");
  return {producer, entry.epoch, entry.number, false};
}

} // namespace

// -- writes ---

result<void> participant::check_epoch(const transaction_table& table, const transactional_write& write) {
  const auto* entry = table.find(write.producer);
  if (entry == nullptr || write.epoch >= entry->epoch) return {};
  PESSOA_PROBE("fenced_write_refused");
  return error{ec::invalid_producer_epoch, joined("producer ", write.producer, " has epoch ", write.epoch,
                                                  ", but epoch ", entry->epoch, " is known here")};
}

void participant::report_outdated(const transactional_write& write) {
  send(write.producer, peer::abort_request{write.epoch, true});
}

bool participant::is_authorized(const transactional_write& write) const {
  if (!needs_authorization(write)) return true;
  const auto known = authorized_.find(write.producer);
  return known != authorized_.end() && shares_authorization(known->second, write);
}

result<bool> participant::may_append(const transaction_table& table, const transactional_write& write) const {
  if (holds(write.producer) || !is_authorized(write)) return false;
  const auto* entry = table.find(write.producer);
  if (entry != nullptr && entry->is_open() && entry->epoch == write.epoch) return true;
  if (table.open().size() >= open_max)
    return error{ec::overloaded,
                 joined(open_max, " transactions are open in this partition, which is the limit")};
  return write.granted > last_number(table, write.producer);
}

void participant::hold(const transaction_table& table, request_id id, const transactional_write& write,
                       instant deadline, instant now) {
  auto& wait = held_[write.producer];
  wait.writes.push_back({id, write, deadline});
  if (wait.writes.size() == 1) request_grant(table, wait, now);
}

std::vector<request_id> participant::release_all() {
  std::vector<request_id> out;
  for (const auto& [producer, wait] : std::exchange(held_, {}))
    for (const auto& held : wait.writes)
      out.push_back(held.id);
  return out;
}

// -- coordinators ---

void participant::send(producer_id producer, peer::transaction_message::content what) {
  outbox_.push_back({key_, producer, std::move(what), epoch_});
}

void participant::request_grant(const transaction_table& table, grant_wait& wait, instant now) {
  const auto& first = wait.writes.front();
  wait.backoff =
      std::clamp(2 * wait.backoff, grant_backoff_min + 3 * round_trip_, grant_backoff_max + 3 * round_trip_);
  wait.resend_at = now + wait.backoff;
  send(first.write.producer,
       peer::grant_request{first.write.epoch, first.write.adds, first.id, metadata_index{-1},
                           last_number(table, first.write.producer), first.write.origin, first.write.owner});
}

void participant::accept_markers(producer_id addressee, const std::vector<transaction_marker>& owed,
                                 const transaction_table& table, steps& out) {
  for (const auto& marker : owed)
    if (marker.number > last_number(table, marker.producer)) out.markers.push_back(marker);
  for (const auto& marker : out.markers)
    authorized_.erase(marker.producer);
  if (!owed.empty()) unacknowledged_[{addressee, owed.back().number}] = owed;
}

void participant::accept_grant(producer_id producer, const peer::grant_answer& grant,
                               const transaction_table& table, instant now, steps& out) {
  accept_markers(producer, grant.owed, table, out);
  const auto wait = held_.find(producer);
  if (wait == held_.end() || wait->second.writes.front().id != grant.token) return;
  const bool granted = grant.refusal == ec::none;
  if (granted && grant.number <= last_number(table, producer)) {
    PESSOA_PROBE("stale_grant_ignored");
    wait->second.resend_at = std::min(wait->second.resend_at, now + grant_backoff_min + 3 * round_trip_);
    return;
  }
  const auto& asked = wait->second.writes.front().write;
  const auto epoch = asked.epoch;
  if (granted && needs_authorization(asked)) authorized_[producer] = asked;
  // No marker is owed for it, so the coordinator has lost it. It must not become a part of the new one.
  if (const auto* entry = table.find(producer);
      granted && out.markers.empty() && entry != nullptr && entry->is_open() && entry->epoch < epoch) {
    out.markers.push_back(orphan_abort(producer, *entry));
    out.aborts_unknown = true;
  }
  for (const auto& held : wait->second.writes) {
    auto& next = out.requests.emplace_back(released{held.id});
    if (held.write.epoch != epoch || !shares_authorization(held.write, asked)) continue;
    if (granted)
      next.granted = grant.number;
    else
      next.refusal = grant_refusal(grant.refusal, held.write);
  }
  held_.erase(wait);
}

participant::steps participant::receive(const peer::transaction_message& message,
                                        const transaction_table& table, instant now) {
  steps out;
  if (const auto* markers = std::get_if<peer::write_markers>(&message.what))
    accept_markers(message.producer, markers->owed, table, out);
  if (message.participant_epoch != epoch_) return out;
  if (const auto* grant = std::get_if<peer::grant_answer>(&message.what))
    accept_grant(message.producer, *grant, table, now, out);
  if (const auto* unknown = std::get_if<peer::unknown_transaction>(&message.what)) {
    const auto* entry = table.find(message.producer);
    if (entry == nullptr || !entry->is_open()) return out;
    if (entry->first != unknown->asked.first || entry->number != unknown->asked.last_number) return out;
    authorized_.erase(message.producer);
    out.markers.push_back(orphan_abort(message.producer, *entry));
    out.aborts_unknown = true;
  }
  return out;
}

void participant::committed(const transaction_table& table, offset end) {
  auto is_committed = [&](const transaction_marker& marker) {
    const auto* entry = table.find(marker.producer);
    return entry == nullptr || entry->marker < end;
  };
  for (auto each = unacknowledged_.begin(); each != unacknowledged_.end();) {
    if (!std::ranges::all_of(each->second, is_committed)) {
      ++each;
      continue;
    }
    send(each->first.first, peer::markers_committed{each->first.second});
    each = unacknowledged_.erase(each);
  }
}

void participant::inquire(const transaction_table& table) {
  for (const auto& [first, producer] : table.open()) {
    const auto& entry = *table.find(producer);
    send(producer, peer::open_inquiry{entry.epoch, first, entry.number});
  }
}

void participant::ask_again(const transaction_table& table, instant now) {
  inquire(table);
  for (auto& [producer, wait] : held_) {
    wait.backoff = {};
    request_grant(table, wait, now);
  }
}

// -- time ---

void participant::watch(const transaction_table& table, instant now) {
  if (!next_inquiry_ && !table.open().empty()) next_inquiry_ = now + inquiry_interval;
}

participant::steps participant::tick(const transaction_table& table, instant now) {
  if (next_inquiry_ && *next_inquiry_ <= now) {
    next_inquiry_.reset();
    inquire(table);
  }
  watch(table, now);
  steps out;
  for (auto each = held_.begin(); each != held_.end();) {
    auto& wait = each->second;
    if (std::ranges::none_of(wait.writes, [now](auto& held) { return held.deadline <= now; })) {
      if (wait.resend_at <= now) request_grant(table, wait, now);
      ++each;
      continue;
    }
    PESSOA_PROBE("grant_timed_out");
    const error late{ec::overloaded, joined("the transaction coordinator of producer ", each->first,
                                            " has not answered in time")};
    for (const auto& held : wait.writes)
      out.requests.push_back({held.id, 0, late});
    each = held_.erase(each);
  }
  return out;
}

std::optional<instant> participant::next_deadline() const {
  auto first = next_inquiry_;
  for (const auto& [producer, wait] : held_) {
    first = std::min(first.value_or(wait.resend_at), wait.resend_at);
    for (const auto& held : wait.writes)
      first = std::min(*first, held.deadline);
  }
  return first;
}

} // namespace pessoa::protocol
