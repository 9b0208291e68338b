#include "schema/batch/timestamps_checksum.hpp"

#include "schema/base/crc32c.hpp"

#include <algorithm>
#include <array>

namespace pessoa {

namespace {

constexpr size_t crc_covers_from = 21, timestamps_end = 43; // positions in a batch
constexpr int16_t log_append_time_bit = 0x08;

// The product of two polynomials modulo that of CRC-32C. As in the CRC itself, the highest bit is x^0.
uint32_t multiply_polynomials(uint32_t left, uint32_t right) {
  constexpr uint32_t modulus = 0x82f63b78;
  uint32_t product = 0;
  for (; left != 0; left <<= 1U) {
    if ((left >> 31U) != 0) product ^= right;
    right = (right >> 1U) ^ ((right & 1U) != 0 ? modulus : 0);
  }
  return product;
}

// The difference between two CRCs after the same `bytes` more bytes were added to both.
uint32_t extend_difference(uint32_t difference, size_t bytes) {
  constexpr uint32_t one_byte = 1U << 23U; // x^8
  for (uint32_t power = one_byte; bytes != 0; bytes >>= 1U) {
    if ((bytes & 1U) != 0) difference = multiply_polynomials(power, difference);
    power = multiply_polynomials(power, power);
  }
  return difference;
}

uint32_t crc_up_to_timestamps(const batch_header& header) {
  std::array<uint8_t, batch_header_size> bytes{};
  write_batch_header(bytes.data(), header);
  return crc32c(byte_view{bytes}.subspan(crc_covers_from, timestamps_end - crc_covers_from));
}

} // namespace

uint32_t timestamps_checksum(const batch_header& header, bool log_append_time) {
  batch_header without;
  without.base_timestamp = without.max_timestamp = timestamp{0};
  batch_header with = without;
  with.attributes = log_append_time ? log_append_time_bit : int16_t{0};
  with.base_timestamp = header.base_timestamp;
  with.max_timestamp = header.max_timestamp;
  return extend_difference(crc_up_to_timestamps(with) ^ crc_up_to_timestamps(without),
                           std::max(header.size(), batch_header_size) - timestamps_end);
}

} // namespace pessoa
