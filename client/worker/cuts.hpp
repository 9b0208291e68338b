// Finds the newest cuts of owned tables. docs/internals/protocols/cuts.md
#pragma once

#include "client/rpc/engine.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::client {

// One table's part of its owner's cut.
struct table_cut {
  bool exists = true;                // false: its first snapshot has not ended, and `ends` are 0
  std::vector<int64_t> ends = {};    // by partition; end_in() also takes those that were added since
  std::vector<int64_t> written = {}; // the ends of the owner's records, which may lie beyond the cut
  std::optional<int64_t> outdated_since_ms = {}; // if some do

  // In offsets, which count markers too.
  [[nodiscard]] int64_t written_beyond() const;
};
using table_cuts = std::map<std::string, table_cut>; // by topic

// The tables of one owner show one commit, and no earlier call has found a later one. A topic is left out if it has no owner,
// or if that has stored nothing about it in this cluster: a copy, or a table whose source was reset. On the loop.
// Errors also: topic_denied; unknown_topic_id, if a topic was replaced.
kj::Promise<result<table_cuts>> find_cuts(engine& core, std::vector<topic_info> topics);

// Whether a topic that find_cuts() has left out is about to get its first snapshot.
[[nodiscard]] bool awaits_first_snapshot(const topic_info& topic, bool is_empty);
// "table orders has no complete state yet: the first snapshot of source shop has written about 1200 rows"
[[nodiscard]] std::string describe_missing_cut(const topic_info& topic, const table_cut& cut);

} // namespace pessoa::client
