// The group coordinator as a participant of transactions: pending offsets, markers, and stable fetches.
#include "protocol/group/group_coordinator.hpp"

#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::protocol {

void group_coordinator::load_transactions(const std::vector<group_record>& records, instant now) {
  for (const auto& record : records)
    if (const auto* last = std::get_if<last_marker_changed>(&record))
      transactions_.add_marker({last->producer, last->epoch, last->number, true}, offset{0}, last->at);
  for (const auto& record : records)
    if (const auto* pending = std::get_if<offset_pending>(&record)) {
      transactions_.add_batch(pending->producer, pending->transaction_epoch, offset{1}, pending->at);
      groups_of_producer_[pending->producer].insert(pending->group);
    }
  participant_.watch(transactions_, now);
}

// -- commits ---

result<bool> group_coordinator::admit(const commit_offsets& asked, uint64_t connection) {
  const auto& write = *asked.transaction;
  if (auto checked = participant::check_epoch(transactions_, write); !checked) {
    participant_.report_outdated(write);
    return checked.error();
  }
  const auto newest = connections_.find(write.producer);
  if (!asked.native && connection < (newest != connections_.end() ? newest->second : first_connection_)) {
    PESSOA_PROBE("older_connection_closed");
    return error{ec::disconnected,
                 "this connection is older than the producer's newest one, or than the group's coordinator"};
  }
  return participant_.may_append(transactions_, write);
}

void group_coordinator::commit_in_transaction(request_id id, const commit_offsets& asked,
                                              const consumer_group::context& at) {
  auto refuse = [&](group_error why) {
    decisions_.answer(id, offsets_committed{std::vector(asked.offsets.size(), why)});
  };
  if (asked.group.size() > group_id_bytes_max) return refuse(group_error::invalid_group_id);
  const auto& write = *asked.transaction;
  const auto admitted = admit(asked, at.connection);
  if (!admitted) return decisions_.answer(id, offsets_committed{{}, admitted.error()});
  if (!*admitted) {
    held_.emplace(id, held_commit{asked, at.connection});
    return participant_.hold(transactions_, id, write, at.now + participant::wait_max, at.now);
  }
  auto* group = find(asked.group, true);
  if (group == nullptr) return refuse(group_error::group_max_size_reached);
  if (group->commit_in_transaction(id, asked, at)) {
    transactions_.add_batch(write.producer, write.epoch, position(), at.wall);
    groups_of_producer_[write.producer].insert(asked.group);
    if (!asked.native) connections_[write.producer] = at.connection;
    participant_.watch(transactions_, at.now);
  }
  look_again(groups_.find(asked.group), at.now);
}

// -- markers ---

void group_coordinator::write_marker(const transaction_marker& marker, instant now, timestamp wall) {
  std::vector<group_record> records;
  std::vector<entry> changed;
  if (auto names = groups_of_producer_.extract(marker.producer))
    for (const auto& name : names.mapped())
      if (const auto found = groups_.find(name); found != groups_.end()) {
        found->second.end_transaction(marker, decisions_, records);
        changed.push_back(found);
      }
  for (const auto& record : records)
    if (const auto* committed = std::get_if<offset_committed>(&record))
      doubts_.note(*committed, topics_, now);
  transactions_.add_marker(marker, position() + 1, wall);
  transactions_.forget_aborted_below(position() + 2);
  const auto& last = *transactions_.find(marker.producer);
  records.emplace_back(last_marker_changed{marker.producer, last.epoch, last.number, wall});
  decisions_.decide(std::move(records));
  for (const auto which : changed)
    look_again(which, now);
}

void group_coordinator::carry_out(const participant::steps& steps, instant now, timestamp wall) {
  for (const auto& marker : steps.markers)
    write_marker(marker, now, wall);
  answer_stable_fetches(now, wall);
  for (const auto& [id, granted, refusal] : steps.requests) {
    auto held = std::move(held_.extract(id).mapped());
    held.asked.transaction->granted = granted;
    if (refusal)
      decisions_.answer(id, offsets_committed{{}, refusal});
    else
      handle(id, held.asked, held.connection, now, wall);
  }
}

bool group_coordinator::receive(const peer::transaction_message& message, instant now, timestamp wall) {
  const auto steps = participant_.receive(message, transactions_, now);
  carry_out(steps, now, wall);
  return steps.aborts_unknown;
}

std::vector<peer::transaction_message> group_coordinator::take_messages() {
  participant_.committed(transactions_, offset{static_cast<int64_t>(decisions_.committed_so_far()) + 2});
  return participant_.take_messages();
}

void group_coordinator::expire_markers(timestamp wall) {
  const auto cutoff = transactions_.expiry_cutoff(
      wall, settings_.producer_expiry / std::chrono::milliseconds{1}, settings_.producers_max);
  std::vector<group_record> records;
  for (const auto& [producer, last] : transactions_.entries())
    if (!last.is_open() && last.since < cutoff) {
      records.emplace_back(last_marker_removed{producer});
      connections_.erase(producer);
    }
  if (records.empty()) return;
  transactions_.expire(cutoff);
  decisions_.decide(std::move(records));
}

// -- stable fetches ---

void group_coordinator::answer_stable_fetches(instant now, timestamp wall) {
  for (auto& fetch : std::exchange(stable_fetches_, {})) {
    const auto* group = find(fetch.asked.group);
    if (group == nullptr || !group->is_unstable(fetch.asked))
      handle(fetch.id, fetch.asked, 0, now, wall);
    else if (fetch.deadline <= now)
      group->fetch(fetch.id, fetch.asked, context(now, wall));
    else
      stable_fetches_.push_back(std::move(fetch));
  }
}

} // namespace pessoa::protocol
