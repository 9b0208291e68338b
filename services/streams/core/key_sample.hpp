// A bounded sample of the keys of a worker's tables, with their partitions. It finds keys that have rows in two of them.
#pragma once

#include "pessoa/streams/join_changes.hpp"

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace pessoa::streams {

class key_sample {
public:
  // Returns another partition in which the key has a row, if the sample knows one.
  std::optional<int32_t> add(size_t table, std::string_view key, int32_t partition) {
    const auto digest = detail::join_digest(table, key);
    auto& held = slot_of(digest);
    if (held.digest == digest && held.partition != partition) return held.partition;
    // The least digest keeps the slot, so all tasks sample the same keys in any order.
    if (digest < held.digest) held = {digest, partition};
    return std::nullopt;
  }

  void remove(size_t table, std::string_view key, int32_t partition) {
    const auto digest = detail::join_digest(table, key);
    if (auto& held = slot_of(digest); held.digest == digest && held.partition == partition) held = {};
  }

private:
  static constexpr size_t slot_count = 16'384;
  struct slot {
    uint64_t digest = UINT64_MAX;
    int32_t partition = 0;
  };

  slot& slot_of(uint64_t digest) {
    if (slots_.empty()) slots_.resize(slot_count);
    return slots_[digest % slot_count];
  }

  std::vector<slot> slots_;
};

} // namespace pessoa::streams
