#include "tools/cli/access/checked_change.hpp"

#include "schema/access/match_checks.hpp"

#include <algorithm>

namespace pessoa::cli {

client::result<void> change_and_warn(console& term, const client::access_control& control,
                                     const access_changed& change) {
  PESSOA_CHECK(control.change(change));
  std::optional<user_list> users;
  const auto names_user = [](const quota_change& quota) { return !quota.key.user.value_or("").empty(); };
  // Quotas can be set on an open cluster, and without the right to list users.
  if (!change.added.empty() || std::ranges::any_of(change.quotas, names_user))
    if (auto all = control.list()) users = std::move(all->users);
  for (const auto& doubt : find_doubts(change, std::move(users)))
    term.warn(doubt);
  return {};
}

} // namespace pessoa::cli
