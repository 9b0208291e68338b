// The users of the chart's workers, and the clients that keep a cluster permissive. Pure.
#pragma once

#include "schema/access/security_status.hpp"
#include "services/program/needed_rights.hpp"

#include <chrono>
#include <map>

namespace pessoa::kubernetes {

// By the name of the Deployment. The console and the registry have no rights, and get no user.
using deployment_rights = std::map<std::string, program::needed_rights>;

// The chart owns all users whose names begin so.
inline constexpr std::string_view user_prefix = "chart.";
std::string user_of(const std::string& deployment);
// Derived, so that every step finds the same one. It changes when the cluster's secret does.
std::string password_of(const std::string& deployment, const std::string& secret_key);

// Error: invalid_argument, if a rule would have to allow more than a pattern takes: it is no prefix, or one of hidden topics.
result<std::vector<access_rule>> rules_for(const std::string& deployment,
                                           const program::needed_rights& rights);

// Error: invalid_argument, if a prefix under which one worker writes covers a name that another writes.
result<void> check_workers_apart(const deployment_rights& wanted);

// One change for each user that is wanted, or that has to go. Denials stay, and so do the connections of a wanted user.
result<std::vector<access_changed>> plan_users(const deployment_rights& wanted, const std::string& secret_key,
                                               const std::vector<user_change>& users,
                                               const std::vector<access_rule>& rules);

// As for `pessoa security enforce`.
inline constexpr std::chrono::minutes recent_time{5};
// A line for each recent client that enforcing would refuse. The release's own pods, at `own_addresses`, had no login
// before; they count only if they were seen within `since_logins`.
std::vector<std::string> find_holders(const std::vector<node_security_status>& nodes,
                                      const std::set<std::string>& own_addresses,
                                      std::chrono::milliseconds since_logins);

} // namespace pessoa::kubernetes
