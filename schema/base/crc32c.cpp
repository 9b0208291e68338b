#include "schema/base/crc32c.hpp"

#include <isa-l/crc.h>

#include <algorithm>

namespace pessoa {

uint32_t crc32c(byte_view data, uint32_t before) {
  // isa-l takes an int for the length, works on the inverted value and does not write through its pointer.
  constexpr size_t piece_bytes_max = 1u << 30;
  uint32_t crc = ~before;
  while (!data.empty()) {
    size_t piece = std::min(data.size(), piece_bytes_max);
    crc = crc32_iscsi(const_cast<uint8_t*>(data.data()), static_cast<int>(piece), crc);
    data = data.subspan(piece);
  }
  return ~crc;
}

} // namespace pessoa
