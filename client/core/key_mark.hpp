// A note in the metadata of a worker's offset, so that its successor need not read a table's keys again.
// Pure. docs/internals/protocols/split-keys.md
#pragma once

#include "schema/partitioners.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace pessoa::client {

// Each of these partitioners puts all keys that a partition has before `end` into it.
struct key_mark {
  int64_t end = 0;
  int32_t partitions = 0;
  partitioner_set fitting = {};
  bool has_empty_key = false; // it fits anywhere, so it can be split without a stray

  // None if the metadata has no mark, or one with an unknown word.
  [[nodiscard]] static std::optional<key_mark> from_metadata(std::string_view metadata);
  // Comes after the fields of deletion_watch, which are read by their places.
  void append_to(std::string& metadata) const;

  friend bool operator==(const key_mark&, const key_mark&) = default;
};

} // namespace pessoa::client
