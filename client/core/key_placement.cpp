#include "client/core/key_placement.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::client {

namespace {

// Bounds what the first record costs in a table with thousands of partitions.
constexpr size_t round_partitions_max = 64;
// With fewer, a partitioner may fit by chance, so every partition is asked.
constexpr uint64_t enough_keys = 64;
// After this time, other writers may have shown what the samples left open.
constexpr duration sample_life = std::chrono::seconds{1};

} // namespace

key_placement::key_placement(int32_t partitions)
    : cursors_(static_cast<size_t>(partitions)), unasked_(cursors_.size()) {
  PESSOA_ASSERT(partitions > 0, partitions);
}

// Samples serve at least one record, or a slow caller would never get a verdict.
bool key_placement::is_stale(instant now) const { return was_used_ && now - sampled_at_ > sample_life; }

key_placement::verdict key_placement::give(verdict told) {
  was_used_ = true;
  return told;
}

key_placement::verdict key_placement::place(byte_view key, instant now) {
  if (fitting_.empty()) {
    if (!is_stale(now)) return give(none_fits{});
    *this = key_placement{partitions()}; // the misplaced records may have been deleted
  }
  if (unasked_ > 0 && keys_ < enough_keys) return needs_samples{};
  const auto chosen = partition_of_key(fitting_.preferred(), key, partitions());
  const auto agreeing = fitting_.has_several() ? fitting_.fitting(key, chosen, partitions()) : fitting_;
  if (agreeing == fitting_) return give(chosen);
  if (is_stale(now)) {
    for (auto& each : cursors_)
      each.is_at_end = false;
    was_used_ = false;
  }
  if (!std::ranges::all_of(cursors_, &cursor::is_at_end)) return needs_samples{};
  // The table lacks this key, so any of them is right. The record then tells later writers which it was.
  fitting_ = agreeing;
  return give(chosen);
}

std::vector<key_placement::question> key_placement::ask() {
  std::vector<question> round;
  for (size_t i = 0; i < cursors_.size() && round.size() < round_partitions_max; ++i) {
    if (!cursors_[turn_].is_at_end)
      round.push_back({partition_id{static_cast<int32_t>(turn_)}, cursors_[turn_].next});
    turn_ = (turn_ + 1) % cursors_.size();
  }
  return round;
}

void key_placement::take(const std::vector<answer>& round, instant now) {
  // The oldest end that is known decides how old the samples are.
  if (std::ranges::none_of(cursors_, &cursor::is_at_end)) {
    sampled_at_ = now;
    was_used_ = false;
  }
  for (const auto& [partition, sample] : round) {
    auto& at = cursors_.at(static_cast<size_t>(partition.value()));
    if (!std::exchange(at.was_asked, true)) --unasked_;
    // After a failure the log may be another, so it is read from its start.
    at.next = sample ? sample->next : no_offset;
    at.is_at_end = sample && !sample->more;
    if (!sample) continue;
    fitting_ = fitting_ & sample->fitting;
    keys_ += sample->keys;
  }
}

} // namespace pessoa::client
