// Notices a key that appears in two partitions, for which an aggregate without --key has two results.
//
// Of the keys that fall on one slot, it remembers the one with the least hash. So memory is fixed, and the choice depends
// neither on the order in which partitions are read nor on how far apart two records are.
#pragma once

#include "pessoa/client.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace pessoa::cli {

class key_sample {
public:
  // `warn` hears of the first such key only.
  explicit key_sample(std::function<void(const std::string&)> warn) : warn_(std::move(warn)) {}

  // Partitions of different topics with one number share a task, and count as one.
  void add(const client::received& record);
  // Adds the last records of all partitions, since a worker sees only those of its own tasks. Reads for at most a second.
  client::result<void> add_recent(const client::cluster& cluster, const std::vector<std::string>& topics);

private:
  static constexpr size_t slot_count = 1 << 14; // 256 KiB, which stay in the processor's cache

  struct slot {
    size_t hash = SIZE_MAX;
    int32_t partition = -1;
  };
  std::function<void(const std::string&)> warn_;
  std::vector<slot> slots_{slot_count};
  bool has_warned_ = false;
};

} // namespace pessoa::cli
