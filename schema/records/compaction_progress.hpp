// How far nodes have carried out a topic's compaction_request. docs/internals/protocols/compaction.md
#pragma once

#include "schema/ids.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

namespace pessoa {

// A place that may still have values which were replaced or deleted before the request.
struct remnant {
  enum class outlook : uint8_t {
    going,   // the node is at work
    waiting, // for something that often ends by itself
    staying, // until a person acts, or for long
  };
  outlook state = outlook::going;
  std::string kind = {}; // as in client::remnant
  std::string message = {}, remedy = {};
  friend bool operator==(const remnant&, const remnant&) = default;
};

struct compaction_progress {
  std::vector<remnant> remnants = {}; // empty: no file has such a value
  // The partitions whose tombstones wait for groups. None of the request's tombstones lies at or above the offset.
  std::map<partition_id, offset> tombstones_end = {};

  [[nodiscard]] bool has(remnant::outlook state) const {
    return std::any_of(remnants.begin(), remnants.end(),
                       [state](const remnant& each) { return each.state == state; });
  }
  void add(const compaction_progress& other) {
    remnants.insert(remnants.end(), other.remnants.begin(), other.remnants.end());
    for (const auto& [partition, end] : other.tombstones_end)
      tombstones_end[partition] = std::max(tombstones_end[partition], end);
  }
};

} // namespace pessoa
