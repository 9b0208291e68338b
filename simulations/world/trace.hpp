// A hash of all steps, which two runs of a seed must share.
//
// Every step is mixed in: the process, the time, and the bytes that went over the network or came to an answer. The
// story (story.hpp) is not.
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/base/crc32c.hpp"
#include "simulations/world/timeline.hpp"

#include <string_view>

namespace pessoa::sim {

class trace {
public:
  void mix(uint64_t x) {
    hash_ ^= x + 0x9e3779b97f4a7c15ull + (hash_ << 6) + (hash_ >> 2);
    hash_ *= 0x100000001b3ull;
  }
  void mix(byte_view data) {
    mix(data.size());
    mix(crc32c(data));
  }
  void mix(std::string_view text) { mix(as_bytes(text)); }

  [[nodiscard]] uint64_t value() const { return hash_; }

private:
  uint64_t hash_ = 0xcbf29ce484222325ull;
};

} // namespace pessoa::sim
