// The floor's log in memory. A position counts the bytes of an endless log, and lies at position % ring_bytes both here and
// in the journal. Sockets and the disk use these bytes in place.
#pragma once

#include "schema/base/crc32c.hpp"
#include "schema/base/endian.hpp"

#include <algorithm>
#include <array>
#include <memory>
#include <span>

namespace pessoa::bench {

class floor_ring {
public:
  static constexpr int64_t ring_bytes = 16 << 20, block_bytes = 4096, record_bytes = 1024;

  // Touches every page. The bytes are not zeros, which a virtual disk may skip.
  floor_ring() { memory_->bytes.fill('r'); }

  // Ends early where the ring wraps.
  [[nodiscard]] std::span<uint8_t> range(int64_t begin, int64_t end) const {
    return {at(begin), static_cast<size_t>(std::min(end - begin, ring_bytes - begin % ring_bytes))};
  }
  // A record starts with the checksum of its other bytes.
  void seal_record(int64_t position) { store_le(at(position), checksum(position)); }
  [[nodiscard]] bool is_intact(int64_t position) const {
    return load_le<uint32_t>(at(position)) == checksum(position);
  }

private:
  struct alignas(block_bytes) memory {
    std::array<uint8_t, ring_bytes> bytes;
  };

  [[nodiscard]] uint8_t* at(int64_t position) const { return memory_->bytes.data() + position % ring_bytes; }
  [[nodiscard]] uint32_t checksum(int64_t position) const {
    return crc32c(range(position + 4, position + record_bytes));
  }

  std::unique_ptr<memory> memory_ = std::make_unique<memory>();
};

} // namespace pessoa::bench
