// The invariants between any two calls. For tests and simulations.
#include "client/core/fetch_plan.hpp"

namespace pessoa::client {

std::optional<std::string> fetch_plan::check_invariants() const {
  size_t buffered = 0, reserved = 0, asked = 0;
  for (auto& [at, p] : parts_) {
    auto name = to_string(at) + ": ";
    if (auto why = wrong_place(p)) return name + *why;
    if (auto why = wrong_line(p)) return name + *why;
    size_t held = 0;
    for (auto& c : p.chunks)
      held += c.data.size();
    if (held != p.buffered)
      return name + "holds " + std::to_string(held) + " bytes, and counts " + std::to_string(p.buffered);
    if (!p.paused) buffered += held;
    reserved += p.reserved;
    if (p.asked_end != 0 && !asked_ends_.contains(p.asked_end))
      return name + "waits for an end that it has not asked for";
    if (p.asked == 0) {
      if (p.reserved != 0) return name + "has bytes reserved, and has not asked for any";
      continue;
    }
    ++asked;
    auto question = asked_.find(p.asked);
    if (question == asked_.end() || question->second != at)
      return name + "waits for an answer to an unknown request";
  }
  if (asked != asked_.size())
    return std::to_string(asked_.size()) + " answers are expected, and " + std::to_string(asked)
           + " waited for";
  if (reserved != reserved_)
    return std::to_string(reserved) + " bytes are reserved, and counted as " + std::to_string(reserved_);
  // Chunks that were taken and not released come on top.
  if (buffered > buffered_)
    return std::to_string(buffered) + " bytes are held, and counted as " + std::to_string(buffered_);
  return std::nullopt;
}

// From the position on, the chunks lead to where the next fetch begins.
std::optional<std::string> fetch_plan::wrong_place(const part& p) const {
  if (!p.position) {
    if (!p.chunks.empty()) return "holds records, and does not know where it stands";
    return std::nullopt;
  }
  auto reached = *p.position;
  for (auto& c : p.chunks) {
    if (c.generation != p.generation) return "holds records from before a seek";
    if (c.from < reached || c.next <= c.from)
      return "at " + std::to_string(reached) + " follow records from " + std::to_string(c.from) + " to "
             + std::to_string(c.next);
    reached = c.next;
  }
  if (p.fetch_next < reached)
    return "fetches from " + std::to_string(p.fetch_next) + ", and has read up to " + std::to_string(reached);
  return std::nullopt;
}

// A partition stands where its state says, and nowhere else: one that stands in no line would never be asked again.
std::optional<std::string> fetch_plan::wrong_line(const part& p) const {
  bool may_ask = p.asked == 0 && !p.paused && !p.dead;
  bool rests = may_ask && p.not_before != instant{};
  auto stands = [&](const line& where) { return where.count(p.at) != 0; };
  if (rests != (resting_.count({p.not_before, p.at}) != 0)) return "rests, or does not, against its state";
  if ((p.asked != 0 && p.asked_target.follower) != resting_.contains({p.silent_at, p.at}))
    return "waits for a follower without a limit, or has a limit and does not wait";
  if (stands(to_find_) != (may_ask && !rests && !p.position)) return "is in the wrong line for places";
  if (stands(to_fetch_) != (may_ask && !rests && p.position)) return "is in the wrong line for records";
  if (stands(filled_) != (!p.paused && !p.chunks.empty())) return "is in the wrong line of poll()";
  if (stands(failed_) != p.failure.has_value()) return "is in the wrong line for errors";
  return std::nullopt;
}

} // namespace pessoa::client
