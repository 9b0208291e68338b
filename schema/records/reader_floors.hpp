// How far the slowest readers of a partition have come, so that compaction removes nothing that they still need.
// docs/internals/protocols/compaction.md
#pragma once

#include "schema/ids.hpp"

#include <map>
#include <optional>
#include <string>
#include <utility>

namespace pessoa {

struct reader_floor {
  offset at{0};            // a group's offset, or a queue's oldest unfinished job
  std::string reader = {}; // its name
  bool is_queue = false;
  friend bool operator==(const reader_floor&, const reader_floor&) = default;
};

// The lowest floor of each kind.
struct reader_floors {
  std::optional<reader_floor> group = {}, queue = {};

  void add(reader_floor floor) {
    auto& lowest = floor.is_queue ? queue : group;
    if (!lowest || floor.at < lowest->at || (floor.at == lowest->at && floor.reader < lowest->reader))
      lowest = std::move(floor);
  }
  friend bool operator==(const reader_floors&, const reader_floors&) = default;
};

// Without the partitions that have no reader.
using floors_by_partition = std::map<partition_key, reader_floors>;

} // namespace pessoa
