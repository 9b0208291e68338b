// The steps that secure a release: its Secret, the logins of its Deployments, and the end of the permissive mode.
#pragma once

#include "tools/kubernetes/access_rules.hpp"
#include "tools/kubernetes/objects.hpp"
#include "tools/kubernetes/release.hpp"

namespace pessoa::kubernetes {

// Whether the Secret with the release's name has yet to be created. Changes nothing. `cluster` is none if it does not
// answer. Error: invalid_argument, if that Secret lacks its key, or if the nodes may have another secret.
client::result<bool> needs_new_secret(release& of, nodes_secret by_objects,
                                      const std::optional<client::cluster>& cluster);
// Neither Helm nor Argo CD knows this Secret, so it outlives the release as the volumes do.
client::result<void> create_secret(release& of);

// Makes the users match `wanted`, stores the logins in the Secret NAME-logins, and restarts each Deployment whose login
// or rights have changed. Requires: all nodes have the secret.
client::result<void> provide_logins(release& of, const client::cluster& cluster,
                                    const deployment_rights& wanted);
// The same before the nodes are replaced, if they are secured already, so that changed workers need not wait for that.
void provide_logins_early(release& of, const deployment_rights& wanted);

// Requires: all Deployments run with their logins. `own_addresses` are those of the pods that had none.
// Error: denied, which names the clients that keep the cluster permissive.
client::result<void> enforce_security(release& of, const client::cluster& cluster,
                                      const std::set<std::string>& own_addresses);

} // namespace pessoa::kubernetes
