// A connector as the cluster knows it.
#pragma once

#include "connect/runtime/stored_state.hpp"

namespace pessoa::connect {

struct description {
  stored_state state;
  int32_t source_tasks = 0;
  client::group_description group;
};

// Error: not_found, if no worker has ever started it.
result<description> describe_connector(const client::cluster& cluster, const std::string& name);

} // namespace pessoa::connect
