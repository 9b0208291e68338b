// The users of a cluster, without their secrets.
#pragma once

#include "protocol/access/access_state.hpp"

namespace pessoa::api {

// Of the verifiers, only the iterations are set.
inline std::vector<user_change> list_users(const protocol::access_state& state) {
  std::vector<user_change> out;
  for (const auto& [name, account] : state.users) {
    auto& shown = out.emplace_back(user_change{name, user_change::action::put, account.admin});
    shown.created = account.created;
    for (size_t i = 0; i < shown.verifiers.size(); ++i)
      shown.verifiers[i].emplace().iterations = account.verifiers[i].iterations;
  }
  return out;
}

} // namespace pessoa::api
