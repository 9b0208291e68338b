#include "protocol/index/key_requests.hpp"

#include "schema/probes.hpp"

namespace pessoa::protocol {

key_requests::request& key_requests::add(request_id id, const request& added) {
  deadlines_.emplace(added.deadline, id);
  return requests_.emplace(id, added).first->second;
}

key_step key_requests::end(key_step::kind how, request_id id, offset position) {
  failed(id);
  return {how, id, position};
}

void key_requests::failed(request_id id) {
  const auto ended = requests_.extract(id);
  if (!ended) return;
  deadlines_.erase({ended.mapped().deadline, id});
  waiting_.erase(id);
}

key_steps key_requests::read(request_id id, instant deadline) {
  add(id, {stage::confirming, deadline});
  return {{.what = key_step::kind::confirm, .id = id, .deadline = deadline}};
}

key_steps key_requests::append(request_id id, uint64_t hash, offset expected, instant deadline) {
  key_steps out;
  look_up_if_due(id, add(id, {stage::waiting, deadline, hash, expected}), out);
  return out;
}

key_steps key_requests::confirmed(request_id id) {
  const auto found = requests_.find(id);
  if (found == requests_.end()) return {};
  auto& asked = found->second;
  if (asked.hash) return {end(key_step::kind::refuse, id, asked.present)};
  asked.begin = leader_.high_watermark();
  key_steps out;
  look_up_if_due(id, asked, out);
  return out;
}

void key_requests::look_up_if_due(request_id id, request& asked, key_steps& out) {
  if (asked.awaited && !leader_.undecided().contain(*asked.awaited)) asked.awaited.reset();
  asked.needed =
      asked.hash ? recent_.needed_position(*asked.hash, leader_.log_end()) : leader_.high_watermark();
  const bool lacks_start = reached_start() < asked.awaited_start;
  if (asked.awaited || lacks_start || !leader_.serves() || asked.needed > leader_.high_watermark()) {
    asked.at = stage::waiting;
    waiting_.insert(id);
    if (lacks_start) request_start(id, asked, out);
    return;
  }
  asked.at = stage::looking;
  waiting_.erase(id);
  constexpr offset all{INT64_MAX};
  out.push_back({key_step::kind::look_up, id, asked.needed, asked.hash ? all : asked.begin, asked.deadline});
}

// A removal that is under way ends first. Each request asks for a start once, so a full disk is not tried in a loop.
void key_requests::request_start(request_id id, request& asked, key_steps& out) const {
  const auto start = reached_start() < leader_.wanted_start()
                         ? leader_.wanted_start()
                         : std::min(asked.expired_end, leader_.last_stable());
  if (start <= std::max(leader_.log_start(), asked.requested_start)) return;
  asked.requested_start = start;
  out.push_back({key_step::kind::expire, id, start});
}

bool key_requests::awaits_start(request& asked, const lookup_outcome& outcome) const {
  const auto await = [&asked](offset start) {
    asked.awaited_start = std::max(asked.awaited_start, start);
    return true;
  };
  if (outcome.expired) {
    PESSOA_PROBE("lookup_met_expired_record");
    asked.expired_end = outcome.expired->end;
    return await(outcome.expired->at + 1);
  }
  // A reader may be told that this record is gone before an append in its place is committed.
  if (outcome.present != no_offset && outcome.present < leader_.wanted_start())
    return await(outcome.present + 1);
  if (outcome.relied_start > starts_.settled().start) return await(outcome.relied_start);
  // An append has waited for its key's last record.
  return !asked.hash && outcome.relied_start > offset{0} && outcome.position < starts_.settled().end;
}

key_steps key_requests::looked_up(request_id id, const lookup_outcome& outcome) {
  const auto found = requests_.find(id);
  if (found == requests_.end()) return {};
  auto& asked = found->second;
  asked.awaited = outcome.awaited;
  const bool has_changed =
      asked.hash && recent_.needed_position(*asked.hash, leader_.log_end()) > outcome.position;
  recent_.indexed(outcome.position);
  if (asked.awaited) PESSOA_PROBE("lookup_awaited_transaction");
  if (has_changed) PESSOA_PROBE("key_changed_during_lookup");
  starts_.follow(leader_);
  if (asked.awaited || has_changed || awaits_start(asked, outcome)) {
    key_steps out;
    look_up_if_due(id, asked, out);
    return out;
  }
  if (!asked.hash) return {end(key_step::kind::deliver, id)};
  if (outcome.present == asked.expected) return {end(key_step::kind::append, id)};
  asked.present = outcome.present;
  asked.at = stage::confirming;
  return {{.what = key_step::kind::confirm, .id = id, .deadline = asked.deadline}};
}

key_steps key_requests::advance(instant now) {
  key_steps out;
  starts_.follow(leader_);
  if (requests_.empty()) return out;
  const progress present{leader_.high_watermark(), leader_.log_start(), starts_.settled().start};
  // The log end goes back when a full disk refuses records.
  const bool has_gone_back = std::exchange(seen_log_end_, leader_.log_end()) > leader_.log_end();
  if (std::exchange(seen_, present) != present || has_gone_back)
    for (const auto id : std::vector(waiting_.begin(), waiting_.end()))
      look_up_if_due(id, requests_.at(id), out);
  while (!deadlines_.empty() && deadlines_.begin()->first <= now)
    out.push_back(time_out(deadlines_.begin()->second));
  return out;
}

key_step key_requests::time_out(request_id id) {
  const auto& asked = requests_.at(id);
  using kind = key_step::kind;
  if (asked.at == stage::looking) return end(kind::index_is_behind, id, asked.needed);
  if (asked.awaited) return end(kind::transaction_is_open, id, asked.awaited->at);
  if (asked.awaited_start <= reached_start()) return end(kind::is_uncommitted, id, asked.needed);
  return asked.awaited_start > leader_.last_stable()
             ? end(kind::expiry_is_held, id, leader_.last_stable())
             : end(kind::expiry_is_unsettled, id, asked.awaited_start);
}

std::optional<instant> key_requests::next_deadline() const {
  return deadlines_.empty() ? std::nullopt : std::optional{deadlines_.begin()->first};
}

} // namespace pessoa::protocol
