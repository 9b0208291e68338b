// The warnings that the command and the console give after a change of users, rules or quotas.
#pragma once

#include "client/access_control.hpp"
#include "schema/access/match_checks.hpp"

#include <algorithm>

namespace pessoa::reports {

inline std::vector<std::string> doubts_about(const client::access_control& control,
                                             const access_changed& change) {
  std::optional<user_list> users;
  const auto names_user = [](const quota_change& quota) { return !quota.key.user.value_or("").empty(); };
  // Quotas can be set on an open cluster, and without the right to list users.
  if (!change.added.empty() || std::ranges::any_of(change.quotas, names_user))
    if (auto all = control.list()) users = std::move(all->users);
  return find_doubts(change, std::move(users));
}

} // namespace pessoa::reports
