// The hashes of the keys that a leader has appended lately, and that its index may still lack.
//
// A hash only makes a request wait for the index; it never decides one. Nothing is kept until somebody asks.
#pragma once

#include "schema/ids.hpp"

#include <deque>
#include <span>
#include <unordered_map>

namespace pessoa::protocol {

class recent_keys {
public:
  // A position at which the index has every record of this key that is in the log now. From the first call on, appends are noted.
  [[nodiscard]] offset needed_position(uint64_t hash, offset log_end);

  // The log ends at `end` after a batch with these keys.
  void appended(std::span<const uint64_t> hashes, offset end);
  void indexed(offset position);
  // After appends were undone, or not noted.
  void clear();

private:
  static constexpr size_t hashes_max = 200'000;

  std::optional<offset> complete_from_;
  std::unordered_map<uint64_t, offset> ends_;
  std::deque<std::pair<offset, uint64_t>> order_;
};

} // namespace pessoa::protocol
