// CRC-32C (Castagnoli): the checksum of Kafka's batches and of our own frames and snapshots.
//
// Promises: incremental, so that a checksum over scattered pieces needs no copy:
// crc32c(b, crc32c(a)) is the CRC of a followed by b, and crc32c of nothing is `before` itself.
// It detects accidents; it is no protection against intent.
#pragma once

#include "schema/base/bytes.hpp"

namespace pessoa {

[[nodiscard]] uint32_t crc32c(byte_view data, uint32_t before = 0);

} // namespace pessoa
