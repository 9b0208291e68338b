// Lets a statement go on with the state that the flags of `pessoa streams run` left until release 0.6.
// docs/internals/formats/streams.md
#pragma once

#include "services/query/topology.hpp"
#include "services/streams/worker/topology_record.hpp"

namespace pessoa::query {

bool has_state_of_flags(const streams::topology_record& record);

struct flag_application {
  std::string name, target;
  std::chrono::milliseconds grace;
  std::optional<int32_t> replicas;
};

// Rewrites the groups, the waiting records and the definitions in one transaction, and lets the topology forget the former
// repartition. It can be repeated after any failure, and does nothing to other applications.
// Errors also: invalid_config, if workers run or the statement does not fit the state.
client::result<void> migrate_flags(const client::cluster& cluster, const sql::plan& plan,
                                   sql_topology& topology, stream_schemas& schemas,
                                   const flag_application& application,
                                   const streams::topology_record& earlier,
                                   const std::function<void(const std::string&)>& say);

} // namespace pessoa::query
