#include "services/connect/runtime/staging.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::connect {

result<void> staging::check(uint64_t generation) const {
  return generation == generation_ ? result<void>{} : failure_;
}

void staging::note_opened(const client::topic_partition& at, int64_t offset) {
  // The sink may have staged the beginning of a batch that it has refused.
  auto& staged = progress_.try_emplace(at, partition_progress{offset, offset}).first->second.staged;
  staged = std::max(staged, offset);
}

cut_gate staging::make_gate(std::string owner) {
  return {context_, std::move(owner), [this](const auto& at) { return progress_.at(at).staged; }};
}

void staging::note_staged(const client::topic_partition& at, int64_t next, const record_counts& counts) {
  auto& progress = progress_.at(at);
  PESSOA_ASSERT(next >= progress.durable, to_string(at), next, progress.durable);
  progress.staged = next;
  uncommitted_.written += counts.written;
  uncommitted_.filtered += counts.filtered;
  uncommitted_.bad += counts.bad;
  if (counts.bad > 0) uncommitted_.last_bad = counts.last_bad;
}

void staging::end_generation(const error& why) {
  ++generation_;
  failure_ = why;
  progress_.clear();
  uncommitted_ = {};
  has_committed_ = false;
  context_.cluster.step_within(duration::zero());
}

staging::commit_content staging::begin_commit() {
  return {generation_, progress_, std::exchange(uncommitted_, {})};
}

void staging::end_commit(const commit_content& stored) {
  PESSOA_ASSERT(stored.generation == generation_, stored.generation, generation_);
  for (const auto& [at, then] : stored.progress)
    progress_.at(at).durable = then.staged;
  context_.count(stored.counts);
  has_committed_ = true;
}

} // namespace pessoa::connect
