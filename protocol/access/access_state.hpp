// The users and rules of a cluster: a fold over the records access_changed.
#pragma once

#include "schema/access/access_records.hpp"
#include "schema/base/result.hpp"

#include <map>
#include <set>

namespace pessoa::protocol {

inline constexpr size_t users_max = 5'000, access_rules_max = 10'000, quotas_max = 10'000,
                        access_change_entries_max = 1'000;

struct user_account {
  bool admin = false;
  std::array<scram_verifier, 2> verifiers = {}; // by digest_kind
  int64_t created = 0;                          // as in user_change

  [[nodiscard]] bool has_password() const {
    return verifiers[0].iterations > 0 || verifiers[1].iterations > 0;
  }
  friend bool operator==(const user_account&, const user_account&) = default;
};

struct access_state {
  std::map<std::string, user_account, std::less<>> users;
  std::set<access_rule> rules;
  std::map<quota_key, double> quotas;
  security_mode mode = security_mode::none; // until a node with the secret has registered
  bool relaxed = false;                     // as in access_changed

  friend bool operator==(const access_state&, const access_state&) = default;

  // Whether the controller may commit it. Errors: invalid_argument; not_found, for a user.
  [[nodiscard]] result<void> check(const access_changed& change) const;
  void apply(const access_changed& change);
  // The changes that make it from nothing, each small enough for a record.
  [[nodiscard]] std::vector<access_changed> as_changes() const;
  // Null for a principal that is no user.
  [[nodiscard]] const user_account* account_of(std::string_view principal) const;
};

// Errors: invalid_argument.
result<void> check_user_name(const std::string& name);
result<void> check_rule(const access_rule& rule);
result<void> check_quota(const quota_change& quota);

} // namespace pessoa::protocol
