// The keys and values in a node's index (docs/internals/formats/index.md). Numbers in keys are big-endian, so that they sort.
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/ids.hpp"

#include <optional>
#include <string>
#include <vector>

namespace pessoa::persistence {

// The things that a partition's index is built for.
struct index_kinds {
  bool keys = false, due = false;
  int32_t partitions = 0; // of the topic, with `keys`
  friend bool operator==(const index_kinds&, const index_kinds&) = default;
};

// How far the entries of one partition go, and which log they are from.
struct index_source {
  uint64_t instance = 0; // all its entries begin with it. A new one makes the former entries garbage
  index_kinds kinds = {};
  offset position{0};
  leader_epoch epoch = no_epoch; // these two are of the batch before the position
  uint32_t crc = 0;
  int64_t key_entries = 0;
  offset swept_start{0},
      swept_compacted{0}; // the log's start and compacted end when the key entries were last swept
  offset loss_end{0};     // with `keys`: after the last batch that lacked records when it was folded

  [[nodiscard]] std::string encode() const;
  // nullopt also for an index of keys without a `loss_end`, which has to be built again.
  static std::optional<index_source> decode(std::string_view data);
};

enum class entry_kind : char {
  key = 'k',       // hash of the key, complement of the offset -> key_flags
  misplaced = 'm', // offset
  due = 'd',       // due time, offset -> the producer, if it is transactional
  run = 'o'        // last offset -> the due_entries up to there
};

namespace key_flags {
inline constexpr uint8_t tombstone = 1, transactional = 2;
}

struct due_entry {
  offset at{0};
  timestamp due = no_timestamp;
  producer_id producer = no_producer; // only of a transactional record
};

inline constexpr std::string_view sources_prefix = "p", entries_prefix = "e";

std::string source_key_of(const partition_key& partition);
partition_key partition_in(std::string_view source_key);

std::string instance_prefix(uint64_t instance);
std::string kind_prefix(uint64_t instance, entry_kind kind);
std::string with_number(std::string prefix, uint64_t number);
// The number that ends `skipped` numbers before the end of the key.
uint64_t number_in(std::string_view key, size_t skipped = 0);

inline uint64_t ascending(offset at) { return static_cast<uint64_t>(at.value()); }
inline uint64_t descending(offset at) { return ~ascending(at); }
inline offset ascending_offset_in(std::string_view key) {
  return offset{static_cast<int64_t>(number_in(key))};
}
inline offset descending_offset_in(std::string_view key) {
  return offset{static_cast<int64_t>(~number_in(key))};
}

std::string due_key_of(uint64_t instance, const due_entry& entry);
std::string due_value_of(const due_entry& entry);
due_entry decode_due_entry(std::string_view key, std::string_view value);

std::string encode_due_run(const std::vector<due_entry>& entries);
std::vector<due_entry> decode_due_run(std::string_view value);

} // namespace pessoa::persistence
