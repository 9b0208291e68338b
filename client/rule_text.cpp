#include "client/rule_text.hpp"

namespace pessoa::client {

std::string principal_named(const std::string& user) {
  return user.starts_with("User:") ? user : "User:" + user;
}

access_rule rule_for(const std::string& user, access_operation operation, resource_kind kind,
                     const std::string& pattern) {
  const bool prefixed = pattern.size() > 1 && pattern.ends_with('*');
  return {principal_named(user), kind, pattern.substr(0, pattern.size() - (prefixed ? 1 : 0)), prefixed,
          operation};
}

std::string pattern_of(const access_rule& rule) { return rule.prefixed ? rule.name + '*' : rule.name; }

access_changed user_removal(const std::string& user, std::vector<access_rule> rules) {
  std::erase_if(rules,
                [&user](const access_rule& rule) { return rule.deny || rule.principal != "User:" + user; });
  return {{{user, user_change::action::remove}}, {}, std::move(rules)};
}

} // namespace pessoa::client
