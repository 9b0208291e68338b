// The leader epochs of what a reader has fetched from one partition. Pure.
//
// A position goes to the leader with its epoch, so that the leader can tell whether the log has lost records below it
// (Kafka's KIP-320). Where the exact epoch is not known, a later one stands in whose leader had those records too.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace pessoa::client {

struct epoch_start {
  int32_t epoch = -1;
  int64_t offset = 0;
};

class epoch_history {
public:
  // Of the record before `position`; -1: unknown.
  [[nodiscard]] int32_t before(int64_t position) const {
    for (auto each = starts_.rbegin(); each != starts_.rend(); ++each)
      if (each->offset < position) return each->epoch;
    return starts_.empty() ? -1 : starts_.front().epoch;
  }

  // Forgets everything else. `epoch` may be -1.
  void reset(int64_t position, int32_t epoch) {
    starts_.clear();
    add({epoch, position - 1});
  }

  // Batches come in the order of their offsets. They replace an epoch that only stood in.
  void add(epoch_start batch) {
    std::erase_if(starts_, [&](const auto& known) { return known.epoch > batch.epoch; });
    if (batch.epoch < 0 || (!starts_.empty() && starts_.back().epoch == batch.epoch)) return;
    if (starts_.size() == epochs_max) starts_.erase(starts_.begin());
    starts_.push_back(batch);
  }

  // The records from `position` on are to be fetched again, and may then be others.
  void rewind(int64_t position) {
    while (starts_.size() > 1 && starts_.back().offset >= position)
      starts_.pop_back();
  }

private:
  static constexpr size_t epochs_max = 64;
  std::vector<epoch_start> starts_; // epochs ascend
};

} // namespace pessoa::client
