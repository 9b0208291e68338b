// Finds users, rules and quotas that are valid but match no request, such as a denial for the topic '*.pii'.
// The controller stores them all the same, because earlier releases did: metadata logs and backups have them.
#pragma once

#include "schema/access/access_records.hpp"
#include "schema/base/result.hpp"

namespace pessoa {

// Of the users, the names, `admin` and the verifiers' iterations count.
using user_list = std::vector<user_change>;

// Errors of these three: invalid_argument, with a form that works.
result<void> check_can_match(const access_rule& rule, const user_list& users);
result<void> check_can_match(const quota_key& key, const user_list& users);
// All that `change` creates, adds or sets. Its own users count as existing.
result<void> check_can_match(const access_changed& change, user_list users);
// False: the existing users make no difference to that check.
bool depends_on_users(const access_changed& change);

// Warnings about entries that can match, but probably not as intended. Without `users`, none is about a missing user.
std::vector<std::string> find_doubts(const access_changed& change, std::optional<user_list> users);

} // namespace pessoa
