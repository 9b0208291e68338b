// The steps of an installation or an upgrade, in their order.
#pragma once

#include "tools/kubernetes/release.hpp"

namespace pessoa::kubernetes {

struct wanted_shape {
  int32_t replicas = 0;
  std::string storage; // a quantity
  std::string storage_class;
  std::set<std::string> settings; // the names of those that the values give the nodes
  bool lowers_replication = false;
};

// Before Helm changes an object. A refusal changes nothing.
client::result<void> prepare(release& of, const wanted_shape& wanted);
// Replaces the outdated pods one at a time, and returns when all pods are ready.
client::result<void> roll(release& of, bool allows_pause);
// Lets their containers start, and returns when they are available.
client::result<void> start_deployments(release& of, const std::vector<std::string>& names);

} // namespace pessoa::kubernetes
