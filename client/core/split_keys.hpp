// The rule for readers of tables: a key lies in one partition, because only there its records have an order.
//
// While one known partitioner fits all keys, none can be in two partitions, and checking a key costs one hash. Otherwise a
// bounded sample remembers where keys lie. Only two records of one key stop a reader, never a key's partition alone.
//
// Pure. docs/internals/protocols/split-keys.md
#pragma once

#include "pessoa/error.hpp"
#include "schema/partitioners.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::client {

// Where the records of one key lie. Tombstones alone do not contradict each other.
struct key_places {
  int32_t first = -1, other = -1;
  bool has_value = false;

  void add(int32_t partition, bool is_value) {
    if (first < 0) first = partition;
    if (partition != first) other = partition;
    has_value = has_value || is_value;
  }
  [[nodiscard]] bool is_split() const { return other >= 0 && has_value; }
};

// `topics` share their partitions' numbers, as the inputs of a join do. Requires: places.is_split().
[[nodiscard]] error split_key_error(const std::vector<std::string>& topics,
                                    std::optional<std::string_view> key, const key_places& places);

// For a reader that cannot hold all keys, or has only some partitions.
class split_keys {
public:
  static constexpr size_t sample_keys_max = 1U << 16U; // for each of its two samples, which then take 10 MB

  split_keys(std::vector<std::string> topics, int32_t partitions, size_t keys_max = sample_keys_max);

  // For a record that counts towards the reader's results.
  result<void> use(std::string_view key, int32_t partition, bool is_value);

  // -- a survey reads all partitions; it fails only for keys that the reader uses ---
  [[nodiscard]] bool needs_survey() const { return has_uses_ && !is_settled_; }
  result<void> see(std::string_view key, int32_t partition, bool is_value);
  // It has seen the next records of every partition that has some.
  void end_round();
  void set_partitions(int32_t count);

  [[nodiscard]] const std::vector<std::string>& topics() const { return topics_; }

private:
  struct sampled_key {
    key_places places;
    bool is_used = false;
  };
  // The least hashes stay, so the choice does not depend on the order in which partitions are read.
  using sample = std::map<size_t, sampled_key>;

  result<void> add(std::string_view key, int32_t partition, bool is_value, bool is_used);
  sampled_key* find_or_sample(size_t hash, sample& into);

  std::vector<std::string> topics_;
  int32_t partitions_;
  size_t keys_max_;
  partitioner_set usual_ = partitioner_set::all();    // these have fitted all keys before the first stray
  partitioner_set surveyed_ = partitioner_set::all(); // these fit the keys that other readers see too
  bool has_strays_ = false;
  bool
      is_settled_; // a survey has left one partitioner, so every other reader's survey leaves the same or none
  bool has_uses_ = false;
  sample placed_, strays_; // apart, so that few strays are not crowded out
};

} // namespace pessoa::client
