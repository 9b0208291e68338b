#include "pessoa/access.hpp"

#include "client/access_control.hpp"
#include "client/rule_text.hpp"
#include "schema/access/scram.hpp"
#include "schema/base/units.hpp"

#include <algorithm>

namespace pessoa::client {

namespace {

access_rule stored_rule(const acl_rule& rule) {
  auto out = rule_for(rule.user, rule.operation, rule.resource, rule.name);
  if (rule.literal) {
    out.name = rule.name;
    out.prefixed = false;
  }
  if (rule.resource == resource_kind::cluster && rule.name.empty()) out.name = cluster_resource;
  out.deny = rule.deny;
  out.host = rule.host;
  return out;
}

std::vector<access_rule> stored_rules(const std::vector<acl_rule>& rules) {
  std::vector<access_rule> out(rules.size());
  std::ranges::transform(rules, out.begin(), stored_rule);
  return out;
}

// The inverse of stored_rule(), so that every listed rule can be removed.
acl_rule listed_rule(const access_rule& rule) {
  const auto user = rule.principal.substr(rule.principal.find(':') + 1);
  return {principal_named(user) == rule.principal ? user : rule.principal,
          rule.operation,
          rule.kind,
          rule.kind == resource_kind::cluster && !rule.prefixed ? "" : pattern_of(rule),
          rule.deny,
          rule.host,
          !rule.prefixed && rule.name.size() > 1 && rule.name.ends_with('*')};
}

result<user_change> with_password(user_change user, const std::optional<std::string>& password) {
  if (!password) return user;
  if (password->empty() || password->find('\0') != std::string::npos)
    return {ec::invalid_argument,
            "the password of user '" + user.name + "' must not be empty or contain NUL"};
  for (const auto digest : scram_digests)
    user.verifiers.at(static_cast<size_t>(digest)) = make_verifier(digest, *password);
  return user;
}

// The default is stored as an empty name. An empty argument is more likely a variable that was never set.
result<quota_key> stored_key(const quota_entity& entity, quota_kind kind) {
  if ((!entity.user && !entity.client_id) || entity.user == "" || entity.client_id == "")
    return {ec::invalid_argument,
            "a quota needs the name of a user, a client id, or both; '*' stands for each"};
  const auto stored = [](const std::optional<std::string>& name) {
    return name == "*" ? std::optional<std::string>{""} : name;
  };
  return quota_key{stored(entity.user), stored(entity.client_id), kind};
}

} // namespace

result<double> parse_quota_rate(quota_kind kind, const std::string& text) {
  const auto as_rate = [&text](const auto& parsed) -> result<double> {
    if (!parsed) return {ec::invalid_argument, "the rate '" + text + "' is " + parsed.error().message};
    return static_cast<double>(*parsed);
  };
  return kind == quota_kind::mutations ? as_rate(parse_per_second(text))
                                       : as_rate(parse_size(without_per_second(text)));
}

result<std::vector<user_info>> access_admin::list_users() const {
  PESSOA_TRY(const auto all, access_control{cluster_}.list());
  std::vector<user_info> out;
  for (const auto& user : all.users) {
    auto& listed = out.emplace_back(user_info{user.name, user.admin == true, {}});
    for (const auto digest : scram_digests)
      if (user.verifiers.at(static_cast<size_t>(digest)).value_or(scram_verifier{}).iterations > 0)
        listed.mechanisms.emplace_back(scram_mechanism(digest));
  }
  return out;
}

result<void> access_admin::create_user(const new_user& user) const {
  PESSOA_TRY(const auto change,
             with_password({user.name, user_change::action::create, user.admin}, user.password));
  return access_control{cluster_}.change({{change}, stored_rules(user.rules)});
}

result<void> access_admin::alter_user(const user_update& update) const {
  PESSOA_TRY(const auto change,
             with_password({update.name, user_change::action::alter, update.admin}, update.password));
  return access_control{cluster_}.change({{change}});
}

result<void> access_admin::delete_user(const std::string& name) const {
  const access_control control{cluster_};
  PESSOA_TRY(const auto all, control.list());
  return control.change(user_removal(name, all.rules));
}

result<std::string> access_admin::certificate_authority() const {
  PESSOA_TRY(auto all, access_control{cluster_}.list());
  return std::move(all.authorities);
}

result<std::vector<acl_rule>> access_admin::list_rules() const {
  PESSOA_TRY(const auto all, access_control{cluster_}.list());
  std::vector<acl_rule> out(all.rules.size());
  std::ranges::transform(all.rules, out.begin(), listed_rule);
  return out;
}

result<void> access_admin::add_rules(const std::vector<acl_rule>& rules) const {
  if (rules.empty()) return {};
  return access_control{cluster_}.change({{}, stored_rules(rules)});
}

result<void> access_admin::remove_rules(const std::vector<acl_rule>& rules) const {
  if (rules.empty()) return {};
  const access_control control{cluster_};
  PESSOA_TRY(const auto all, control.list());
  const auto removed = stored_rules(rules);
  for (const auto& rule : removed)
    if (std::ranges::count(all.rules, rule) == 0)
      return {ec::not_found, "there is no rule \"" + pessoa::to_string(rule) + "\"; list_rules() shows all"};
  return control.change({{}, {}, removed});
}

result<access_verdict> access_admin::check_access(const acl_rule& question) const {
  auto exact = question;
  exact.literal = true;
  return access_control{cluster_}.check(stored_rule(exact));
}

result<std::vector<quota_info>> access_admin::list_quotas() const {
  PESSOA_TRY(const auto all, access_control{cluster_}.quotas());
  const auto listed = [](const std::optional<std::string>& name) {
    return name == "" ? std::optional<std::string>{"*"} : name;
  };
  std::vector<quota_info> out;
  out.reserve(all.size());
  for (const auto& [key, rate] : all)
    out.push_back({{listed(key.user), listed(key.client_id)}, key.kind, rate});
  return out;
}

result<void> access_admin::set_quota(const quota_info& quota) const {
  PESSOA_TRY(const auto key, stored_key(quota.entity, quota.kind));
  if (quota.rate == 0) return {ec::invalid_argument, "a quota is above 0; remove_quota() removes one"};
  return access_control{cluster_}.change({.users = {}, .quotas = {{key, quota.rate}}});
}

result<void> access_admin::remove_quota(const quota_entity& entity, std::optional<quota_kind> kind) const {
  PESSOA_TRY(const auto wanted, stored_key(entity, {}));
  const access_control control{cluster_};
  PESSOA_TRY(const auto all, control.quotas());
  access_changed change;
  for (const auto& [key, rate] : all)
    if (key.user == wanted.user && key.client_id == wanted.client_id && kind.value_or(key.kind) == key.kind)
      change.quotas.push_back({key});
  if (change.quotas.empty()) return {ec::not_found, "there is no such quota; list_quotas() shows all"};
  return control.change(change);
}

} // namespace pessoa::client
