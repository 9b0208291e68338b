// The newest offset of each key, as far as a round of compaction has read: 32 to 64 bytes for a key of any
// length.
//
// A key is known by 128 bits of SipHash-2-4 with a secret that each round draws anew: collisions cannot be
// constructed, and happen by accident once in 10^26 rounds of a million keys.
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/ids.hpp"

#include <array>
#include <vector>

namespace pessoa::protocol {

class key_offsets {
public:
  using secret = std::array<uint64_t, 2>;

  // Room for about `keys_max`; note() takes more, the caller looks at full().
  key_offsets(size_t keys_max, secret drawn) : keys_max_(keys_max), secret_(drawn) {}

  // The newest record of `key` is at `at`, or at a higher offset noted before.
  void note(byte_view key, offset at);
  // A record of `key` at `at` is followed by a newer one.
  [[nodiscard]] bool superseded(byte_view key, offset at) const;

  [[nodiscard]] size_t size() const { return count_; }
  [[nodiscard]] bool full() const { return count_ >= keys_max_; }

private:
  struct slot {
    uint64_t high = 0, low = 0;
    offset newest{-1}; // -1: free
  };
  // The key's slot, or the free one that it would take.
  [[nodiscard]] size_t find(uint64_t high, uint64_t low) const;
  void grow();

  size_t keys_max_;
  secret secret_;
  size_t count_ = 0;
  std::vector<slot> slots_; // a power of two of them, at most three quarters taken
};

// SipHash-2-4 with 128 bits of output, by Aumasson and Bernstein.
std::array<uint64_t, 2> siphash128(byte_view data, const std::array<uint64_t, 2>& secret);

} // namespace pessoa::protocol
