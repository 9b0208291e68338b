// Chooses the partition of a record without a key: one partition for a batch's worth of bytes, then another at random, so
// that batches are full (KIP-480, KIP-794).
#pragma once

#include "pessoa/cluster.hpp"
#include "schema/seams/random.hpp"

#include <optional>
#include <vector>

namespace pessoa::client {

class partitioner {
public:
  explicit partitioner(size_t sticky_bytes) : sticky_bytes_(sticky_bytes) {}

  // For a record without a key of about `bytes`. Partitions without a leader are left out while others have
  // one. Requires: !partitions.empty().
  // `has_open_batch` is about due_to_leave(): its turn lasts until that batch is closed, at most twice as long. A change in
  // the middle of a batch would cost one more request and commit.
  int32_t without_key(const std::vector<partition_info>& partitions, size_t bytes, random_source& random,
                      bool has_open_batch = false) {
    const auto turn_bytes = has_open_batch ? 2 * sticky_bytes_ : sticky_bytes_;
    if (!current_ || used_ >= turn_bytes || static_cast<size_t>(*current_) >= partitions.size()) {
      current_ = choose(partitions, random);
      used_ = 0;
    }
    used_ += bytes;
    return *current_;
  }

  // The current partition, once it has had a batch's worth of bytes.
  [[nodiscard]] std::optional<int32_t> due_to_leave() const {
    return used_ >= sticky_bytes_ ? current_ : std::nullopt;
  }

private:
  int32_t choose(const std::vector<partition_info>& partitions, random_source& random) const {
    std::vector<int32_t> candidates;
    for (auto& p : partitions)
      if (p.leader >= 0) candidates.push_back(p.index);
    if (candidates.empty())
      for (auto& p : partitions)
        candidates.push_back(p.index);
    // Not the same again when there is a choice.
    if (candidates.size() > 1 && current_) std::erase(candidates, *current_);
    return candidates[random.below(candidates.size())];
  }

  size_t sticky_bytes_;
  std::optional<int32_t> current_;
  size_t used_ = 0;
};

} // namespace pessoa::client
