#include "schema/partitioners.hpp"

#include "schema/base/murmur2.hpp"

#include <zlib.h>

#include <algorithm>
#include <cstdlib>

namespace pessoa {

namespace {

uint32_t fnv1a(byte_view data) {
  constexpr uint32_t basis = 2'166'136'261, prime = 16'777'619;
  uint32_t hash = basis;
  for (const auto byte : data)
    hash = (hash ^ byte) * prime;
  return hash;
}

} // namespace

std::string_view name_of(key_partitioner of) {
  constexpr std::array<std::string_view, key_partitioners.size()> names{"murmur2", "crc32", "fnv1a"};
  return names.at(static_cast<size_t>(of));
}

std::optional<key_partitioner> partitioner_named(std::string_view name) {
  for (const auto each : key_partitioners)
    if (name_of(each) == name) return each;
  return std::nullopt;
}

partition_id partition_of_key(key_partitioner by, byte_view key, int32_t partitions) {
  PESSOA_ASSERT(partitions > 0, partitions);
  if (by == key_partitioner::murmur2) return partition_of_key(key, partitions);
  if (by == key_partitioner::crc32)
    return partition_id{
        static_cast<int32_t>(crc32_z(0, key.data(), key.size()) % static_cast<uint32_t>(partitions))};
  // Sarama takes the hash as a signed number, and drops the sign of the remainder.
  return partition_id{std::abs(static_cast<int32_t>(fnv1a(key)) % partitions)};
}

key_partitioner partitioner_set::preferred() const {
  PESSOA_ASSERT(!empty());
  return *std::ranges::find_if(key_partitioners, [this](key_partitioner each) { return contains(each); });
}

partitioner_set partitioner_set::fitting(byte_view key, partition_id at, int32_t partitions) const {
  if (key.empty()) return *this;
  partitioner_set out;
  for (const auto each : key_partitioners)
    if (contains(each) && partition_of_key(each, key, partitions) == at) out.add(each);
  return out;
}

} // namespace pessoa
