// The default partitioners of Kafka's clients, and which of them could have placed a topic's keys. Pure.
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/ids.hpp"

#include <array>
#include <optional>
#include <string_view>

namespace pessoa {

// In order of preference.
enum class key_partitioner : uint8_t {
  murmur2, // Java's client, kafka-python, KafkaJS, franz-go
  crc32,   // librdkafka and kcat
  fnv1a,   // Sarama, and kafka-go's Hash
};
inline constexpr std::array key_partitioners{key_partitioner::murmur2, key_partitioner::crc32,
                                             key_partitioner::fnv1a};

[[nodiscard]] std::string_view name_of(key_partitioner of);
[[nodiscard]] std::optional<key_partitioner> partitioner_named(std::string_view name);

// Requires: partitions > 0.
[[nodiscard]] partition_id partition_of_key(key_partitioner by, byte_view key, int32_t partitions);

class partitioner_set {
public:
  [[nodiscard]] static partitioner_set all() { return partitioner_set{(1U << key_partitioners.size()) - 1}; }
  partitioner_set() = default;

  void add(key_partitioner one) { bits_ |= bit_of(one); }
  [[nodiscard]] bool contains(key_partitioner one) const { return (bits_ & bit_of(one)) != 0; }
  [[nodiscard]] bool empty() const { return bits_ == 0; }
  [[nodiscard]] bool has_several() const { return (bits_ & (bits_ - 1)) != 0; }
  // Requires: !empty().
  [[nodiscard]] key_partitioner preferred() const;

  // Those that put the key into this partition. An empty key rules out none, because librdkafka places it at random.
  [[nodiscard]] partitioner_set fitting(byte_view key, partition_id at, int32_t partitions) const;

  friend partitioner_set operator&(partitioner_set a, partitioner_set b) {
    return partitioner_set{a.bits_ & b.bits_};
  }
  friend bool operator==(partitioner_set, partitioner_set) = default;

private:
  explicit partitioner_set(unsigned bits) : bits_(bits) {}
  static unsigned bit_of(key_partitioner one) { return 1U << static_cast<unsigned>(one); }

  unsigned bits_ = 0;
};

// The evidence of some records of one partition.
struct sampled_keys {
  partitioner_set fitting = partitioner_set::all();
  uint32_t keys = 0; // records with a key
  offset next{0};    // where the next sample begins
  bool more = false; // there are records from `next` on

  void note(byte_view key, partition_id at, int32_t partitions) {
    fitting = fitting.fitting(key, at, partitions);
    keys += key.empty() ? 0 : 1;
  }
};
// A sample is taken from so much of a log.
inline constexpr uint32_t key_sample_records_max = 1000, key_sample_bytes_max = 256U << 10U;

} // namespace pessoa
