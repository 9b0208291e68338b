// The pauses of commits, during which a backup reads its cut. docs/internals/protocols/backup.md
//
// A pause lasts as long as its entry, not as its lease: so it proves something whatever the clock did.
#include "protocol/transaction/transaction_coordinator.hpp"

#include "schema/base/joined.hpp"
#include "schema/probes.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

constexpr size_t pauses_max = 32;
// Longer, and a partition is down. The other producers need not wait for it.
constexpr duration pause_markers_wait = std::chrono::seconds{1};

bool owes_commit(const transaction_record& record) {
  return std::ranges::any_of(record.owed, [](const owed_marker& owed) { return owed.marker.commit; });
}

} // namespace

bool transaction_coordinator::perform(const waiting_request& from, const pause_commits& asked,
                                      const context& at) {
  if (asked.lease < duration{0} || asked.lease > pause_commits::lease_max) {
    const auto max_ms = pause_commits::lease_max / std::chrono::milliseconds{1};
    answer_now(from.id, {ec::invalid_argument, joined("a pause of commits lasts 0 to ", max_ms, " ms")});
  } else if (auto stuck = find_stuck_commit()) {
    answer_now(from.id, std::move(*stuck));
  } else if (asked.lease == duration{0}) {
    tell_proven(reply{from.id, transaction_answer{}});
  } else if (pauses_.size() >= pauses_max) {
    answer_now(from.id, {ec::overloaded, joined(pauses_max, " backups pause commits, which is the limit")});
  } else {
    pauses_[from.id] = {at.now + asked.lease, at.now + std::min(asked.lease, pause_markers_wait)};
    confirm_pauses();
  }
  return true;
}

bool transaction_coordinator::perform(const waiting_request& from, const resume_commits& asked,
                                      const context& at) {
  const auto found = pauses_.find(asked.pause.number);
  if (asked.pause.epoch != start_.epoch || found == pauses_.end() || found->second.answer_by) {
    answer_now(from.id, {ec::not_found, "the pause of commits has ended early"});
    return true;
  }
  pauses_.erase(found);
  // A successor may have decided commits meanwhile.
  tell_proven(reply{from.id, transaction_answer{}});
  if (pauses_.empty()) retry_waiting(at);
  return true;
}

bool transaction_coordinator::defers_commit(const waiting_request& from, entry& of) const {
  if (pauses_.empty()) return false;
  PESSOA_PROBE("commit_waits_for_backup");
  if (of.timeout_at) of.timeout_at = std::max(*of.timeout_at, from.deadline + pause_commits::lease_max);
  return true;
}

void transaction_coordinator::confirm_pauses() {
  const auto waits = [](const auto& each) { return each.second.answer_by.has_value(); };
  if (std::ranges::none_of(pauses_, waits)) return;
  const auto lacks_marker = [this](const std::string& id) {
    return owes_commit(entries_.at(id).state.record());
  };
  if (std::ranges::any_of(owing_, lacks_marker)) return;
  for (auto& [id, pause] : pauses_)
    if (std::exchange(pause.answer_by, std::nullopt))
      tell_proven(reply{id, transaction_answer{.pause = {start_.epoch, id}}});
}

void transaction_coordinator::note_stuck_commits() {
  for (const auto& id : owing_)
    for (const auto& owed : entries_.at(id).state.record().owed)
      if (owed.marker.commit) stuck_commits_.try_emplace(id, owed.marker);
}

std::optional<error> transaction_coordinator::find_stuck_commit() {
  std::erase_if(stuck_commits_, [this](const auto& each) {
    const auto found = entries_.find(each.first);
    return found == entries_.end()
           || std::ranges::count(found->second.state.record().owed, each.second, &owed_marker::marker) == 0;
  });
  if (stuck_commits_.empty()) return std::nullopt;
  return error{ec::not_found, "a partition lacks the commit marker of transactional id "
                                  + pessoa::quoted(stuck_commits_.begin()->first)};
}

void transaction_coordinator::expire_pauses(const context& at) {
  const auto expired = std::erase_if(pauses_, [&](const auto& each) {
    const auto& [id, pause] = each;
    if (pause.deadline() > at.now) return false;
    PESSOA_PROBE("commit_pause_expired");
    if (!pause.answer_by) return true;
    note_stuck_commits();
    answer_now(id,
               find_stuck_commit().value_or(error{ec::not_found, "the pause of commits has ended early"}));
    return true;
  });
  if (expired > 0 && pauses_.empty()) retry_waiting(at);
}

} // namespace pessoa::protocol
