// Invariants between two messages, beside those of the image and of Raft.
#include "actors/controller/controller_state.hpp"

#include "actors/type_ids.hpp"

namespace pessoa::actors {

std::optional<std::string> controller_state::check_invariants() const {
  if (auto broken = image_.check_invariants()) return broken;
  if (closed_ || ending_) return std::nullopt;
  if (auto broken = raft().check_invariants()) return broken;
  if (raft().snapshot().end.value() > image_.last().value() + 1)
    return "a snapshot ends at " + std::to_string(raft().snapshot().end.value())
           + ", and the last record applied is " + std::to_string(image_.last().value());
  if (proposed_ && proposed_->answers.empty()) return "a proposal without requests is remembered";
  if (proposed_ && proposed_->end.value() <= image_.last().value() + 1)
    return "a request waits for a change that is committed";
  if (may_decide() && !waiting_.empty())
    return std::to_string(waiting_.size()) + " changes wait, and none is on its way";
  return std::nullopt;
}

} // namespace pessoa::actors
