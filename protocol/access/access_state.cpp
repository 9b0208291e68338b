#include "protocol/access/access_state.hpp"

#include "protocol/access/decision.hpp"
#include "schema/access/scram.hpp"
#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

constexpr std::string_view user_prefix = "User:";
constexpr size_t access_name_bytes_max = 255, salt_bytes_max = 128, entries_per_record = 200;
constexpr double quota_rate_min = 0.001, quota_rate_max = 1e19;

bool is_access_name(std::string_view name) {
  return !name.empty() && name.size() <= access_name_bytes_max
         && std::ranges::none_of(name, [](unsigned char c) { return c < 0x20 || c == 0x7f; });
}

result<void> check_verifier(const scram_verifier& verifier, size_t key_bytes) {
  if (verifier == scram_verifier{}) return {};
  if (verifier.iterations < scram_iterations_min || verifier.iterations > scram_iterations_max)
    return {ec::invalid_argument,
            joined("a password needs ", scram_iterations_min, " to ", scram_iterations_max, " iterations")};
  if (verifier.salt.empty() || verifier.salt.size() > salt_bytes_max
      || verifier.stored_key.size() != key_bytes || verifier.server_key.size() != key_bytes)
    return {ec::invalid_argument, "a password's salt or keys have the wrong length"};
  return {};
}

result<void> check_user_change(const user_change& change, bool exists) {
  const auto name = pessoa::quoted(change.name);
  PESSOA_CHECK(check_user_name(change.name));
  if (change.what == user_change::action::create && exists)
    return {ec::invalid_argument, "user " + name + " exists: 'pessoa user alter' changes it"};
  if ((change.what == user_change::action::alter || change.what == user_change::action::remove) && !exists)
    return {ec::not_found, "there is no user " + name};
  PESSOA_CHECK(check_verifier(change.verifiers[0].value_or(scram_verifier{}), 32));
  return check_verifier(change.verifiers[1].value_or(scram_verifier{}), 64);
}

} // namespace

result<void> check_user_name(const std::string& name) {
  if (is_access_name(name) && name != "*" && joined(user_prefix, name) != anonymous_principal) return {};
  return {ec::invalid_argument,
          joined(pessoa::quoted(name), " cannot be a user's name: it has 1 to ", access_name_bytes_max,
                 " bytes without control characters, and is neither * nor ANONYMOUS")};
}

result<void> check_quota(const quota_change& quota) {
  if (!quota.key.user && !quota.key.client_id)
    return {ec::invalid_argument, "a quota is for a user, a client id, or both"};
  for (const auto& name : {quota.key.user.value_or(""), quota.key.client_id.value_or("")})
    if (!name.empty() && !is_access_name(name))
      return {ec::invalid_argument, joined("a name in a quota has at most ", access_name_bytes_max,
                                           " bytes without control characters")};
  const bool is_in_range = quota.rate >= quota_rate_min && quota.rate <= quota_rate_max;
  if (quota.rate != 0 && !is_in_range)
    return {ec::invalid_argument, "a quota is between 0.001 and 1e19 for each second"};
  return {};
}

result<void> check_rule(const access_rule& rule) {
  if (!rule.principal.starts_with(user_prefix) || !is_access_name(rule.principal.substr(user_prefix.size())))
    return {ec::invalid_argument,
            pessoa::quoted(rule.principal) + " is no principal, such as User:app or User:*"};
  if (name_of(rule.kind).empty() || name_of(rule.operation).empty())
    return {ec::invalid_argument, "a rule has an unknown resource type or operation"};
  if (!is_access_name(rule.name))
    return {ec::invalid_argument, joined("a resource's name has 1 to ", access_name_bytes_max,
                                         " bytes without control characters")};
  if (rule.kind == resource_kind::cluster && rule.name != cluster_resource)
    return {ec::invalid_argument, joined("the cluster's name in a rule is ", cluster_resource)};
  if (!is_host_pattern(rule.host))
    return {ec::invalid_argument,
            pessoa::quoted(rule.host) + " is neither *, nor an address, nor a network such as 10.0.0.0/8"};
  return {};
}

result<void> access_state::check(const access_changed& change) const {
  if (change.entries() > access_change_entries_max)
    return {ec::invalid_argument,
            joined("one change has at most ", access_change_entries_max, " users, rules and quotas")};
  std::set<std::string_view> names;
  for (const auto& user : change.users) {
    PESSOA_CHECK(check_user_change(user, users.contains(user.name)));
    if (!names.insert(user.name).second)
      return {ec::invalid_argument, "the change names user " + pessoa::quoted(user.name) + " twice"};
  }
  for (const auto* list : {&change.added, &change.removed})
    for (const auto& rule : *list)
      PESSOA_CHECK(check_rule(rule));
  for (const auto& quota : change.quotas)
    PESSOA_CHECK(check_quota(quota));
  auto next = *this;
  next.apply(change);
  if (next.users.size() > users_max || next.rules.size() > access_rules_max
      || next.quotas.size() > quotas_max)
    return {ec::invalid_argument, joined("a cluster has at most ", users_max, " users, ", access_rules_max,
                                         " rules and ", quotas_max, " quotas")};
  return {};
}

void access_state::apply(const access_changed& change) {
  for (const auto& user : change.users) {
    if (user.what == user_change::action::remove) {
      users.erase(user.name);
      continue;
    }
    auto& account = users.try_emplace(user.name, user_account{.created = user.created}).first->second;
    account.admin = user.admin.value_or(account.admin);
    for (size_t i = 0; i < account.verifiers.size(); ++i)
      account.verifiers[i] = user.verifiers[i].value_or(account.verifiers[i]);
  }
  for (const auto& rule : change.removed)
    rules.erase(rule);
  rules.insert(change.added.begin(), change.added.end());
  for (const auto& [key, rate] : change.quotas) {
    quotas.erase(key);
    if (rate > 0) quotas.emplace(key, rate);
  }
  if (change.mode == security_mode::none) return;
  mode = change.mode;
  relaxed = change.relaxed;
}

std::vector<access_changed> access_state::as_changes() const {
  std::vector<access_changed> out;
  size_t entries = 0;
  const auto last = [&]() -> access_changed& {
    return entries++ % entries_per_record == 0 ? out.emplace_back() : out.back();
  };
  for (const auto& [name, account] : users)
    last().users.push_back({name,
                            user_change::action::put,
                            account.admin,
                            {account.verifiers[0], account.verifiers[1]},
                            account.created});
  for (const auto& rule : rules)
    last().added.push_back(rule);
  for (const auto& [key, rate] : quotas)
    last().quotas.push_back({key, rate});
  if (mode == security_mode::none) return out;
  last().mode = mode;
  out.back().relaxed = relaxed;
  return out;
}

const user_account* access_state::account_of(std::string_view principal) const {
  const auto found =
      principal.starts_with(user_prefix) ? users.find(principal.substr(user_prefix.size())) : users.end();
  return found == users.end() ? nullptr : &found->second;
}

} // namespace pessoa::protocol
