#include "services/mirror/offset_gate.hpp"

#include <algorithm>

namespace pessoa::mirror {

namespace {

// Groups are moved back, and topics are created again. A later end also stands in for one that was unknown.
void lower_moment(source_moment& earlier, const source_moment& now) {
  for (auto& [of, offset] : earlier.offsets)
    if (const auto found = now.offsets.find(of);
        found != now.offsets.end() && found->second.committed <= offset.committed)
      offset = found->second;
  for (auto& [at, end] : earlier.ends) {
    const auto found = now.ends.find(at);
    end = found == now.ends.end() ? 0 : std::min(end, found->second);
  }
}

std::optional<offset_gate::blocker> first_uncopied(const source_moment& moment,
                                                   const offsets_by_partition& positions, int64_t now_ms) {
  for (const auto& [at, end] : moment.ends) {
    const auto found = positions.find(at);
    if (const auto position = found == positions.end() ? 0 : found->second; position < end)
      return offset_gate::blocker{at, position, now_ms};
  }
  return std::nullopt;
}

} // namespace

void offset_gate::advance(source_moment now, const offsets_by_partition& positions, int64_t now_ms) {
  const auto before = std::exchange(blocker_, std::nullopt);
  if (!first_uncopied(now, positions, now_ms)) {
    passed_ = std::move(now);
    waiting_.reset();
    return;
  }
  lower_moment(passed_, now);
  if (waiting_) {
    lower_moment(*waiting_, now);
    blocker_ = first_uncopied(*waiting_, positions, now_ms);
    if (blocker_) {
      if (before && before->at == blocker_->at && before->position == blocker_->position) blocker_ = before;
      return;
    }
    passed_ = std::move(*waiting_);
  }
  waiting_ = std::move(now);
}

const client::group_offset* offset_gate::passed(const source_moment::group_partition& of) const {
  const auto found = passed_.offsets.find(of);
  return found == passed_.offsets.end() ? nullptr : &found->second;
}

} // namespace pessoa::mirror
