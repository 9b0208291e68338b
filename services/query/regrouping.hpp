// Brings the state of a query over a stream that an earlier release has run to the keys of this one. docs/internals/formats/streams.md
//
// Release 0.4 kept empty text and each spelling of a time apart, and all before 0.7 each spelling of an object or an array.
#pragma once

#include "services/query/topology.hpp"

namespace pessoa::query {

struct earlier_state {
  std::string application, target;
  int rules; // see recorded_rules()
  std::chrono::milliseconds grace;
};

// Moves each group whose key has changed, and merges those that are now one, in one transaction. Then it has nothing to do.
// Requires: the state has the definitions of the plan.
// Errors also: invalid_config, if there is something to move while workers run, or in a join of streams.
client::result<void> regroup(const client::cluster& cluster, const sql::plan& plan,
                             const sql_topology& topology, const earlier_state& earlier,
                             const std::function<void(const std::string&)>& say);

} // namespace pessoa::query
