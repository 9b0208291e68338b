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
  if (asked.awaited || !leader_.serves() || asked.needed > leader_.high_watermark()) {
    asked.at = stage::waiting;
    waiting_.insert(id);
    return;
  }
  asked.at = stage::looking;
  waiting_.erase(id);
  constexpr offset all{INT64_MAX};
  out.push_back({key_step::kind::look_up, id, asked.needed, asked.hash ? all : asked.begin, asked.deadline});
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
  if (asked.awaited || has_changed) {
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
  if (requests_.empty()) return out;
  // The log end goes back when a full disk refuses records.
  const auto [high_watermark, log_end] =
      std::exchange(seen_ends_, {leader_.high_watermark(), leader_.log_end()});
  if (high_watermark != leader_.high_watermark() || log_end > leader_.log_end())
    for (const auto id : std::vector(waiting_.begin(), waiting_.end()))
      look_up_if_due(id, requests_.at(id), out);
  while (!deadlines_.empty() && deadlines_.begin()->first <= now) {
    const auto id = deadlines_.begin()->second;
    const auto& asked = requests_.at(id);
    using kind = key_step::kind;
    const auto why = asked.at == stage::looking ? kind::index_is_behind
                     : asked.awaited            ? kind::transaction_is_open
                                                : kind::is_uncommitted;
    out.push_back(end(why, id, asked.awaited ? asked.awaited->at : asked.needed));
  }
  return out;
}

std::optional<instant> key_requests::next_deadline() const {
  return deadlines_.empty() ? std::nullopt : std::optional{deadlines_.begin()->first};
}

} // namespace pessoa::protocol
