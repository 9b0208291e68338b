// A connector as the cluster knows it.
#pragma once

#include "services/connect/runtime/stored_state.hpp"

namespace pessoa::connect {

struct description {
  stored_state state;
  int32_t source_tasks = 0;
  client::group_description group;

  // The member that runs the task of this partition; null if none does. That of a staged sink has the state topic instead.
  [[nodiscard]] const client::group_member* owner_of(const client::topic_partition& at) const;
};

// Error: not_found, if no worker has ever started it.
result<description> describe_connector(const client::cluster& cluster, const std::string& name);

// The state that a source has committed, after waiting for transactions that are open at the call; empty if it has not run.
result<stored_state> read_committed_state(const client::cluster& cluster, const std::string& name);

// Each copy is for one thread, and each call reads only what is new.
position_reader committed_positions(const client::cluster& cluster);

} // namespace pessoa::connect
