// The steps of an installation or an upgrade, in their order.
#pragma once

#include "tools/kubernetes/access_rules.hpp"
#include "tools/kubernetes/release.hpp"

namespace pessoa::kubernetes {

struct wanted_shape {
  int32_t replicas = 0;
  std::string storage; // a quantity
  std::string storage_class;
  std::map<std::string, std::string> settings; // those that the values give the nodes
  program::json stateful_set;                  // as the chart has rendered it
  bool lowers_replication = false;
  bool creates_secret = false; // unless it exists
};

// `revision` ends the names of the Jobs of these values.

// Before Helm changes an object. A refusal changes nothing.
client::result<void> prepare(release& of, const wanted_shape& wanted, const std::string& revision);
// Replaces the outdated pods one at a time, and returns when all pods are ready.
client::result<void> roll(release& of, bool allows_pause, const deployment_rights& rights);
// Gives them their logins, lets their containers start, and returns when they are available and the cluster enforces its secret.
client::result<void> start_deployments(release& of, const std::vector<std::string>& names,
                                       const deployment_rights& rights);
// After a failure. With --wait, Helm runs the hook that shows the reason only when all Deployments are ready. So those
// without an available pod are scaled to zero until then.
client::result<void> end_helm_wait(release& of, const std::vector<std::string>& names,
                                   const std::string& revision);

} // namespace pessoa::kubernetes
