#include "tools/kubernetes/access_rules.hpp"

#include "client/rule_text.hpp"
#include "schema/access/scram.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"

#include <algorithm>

namespace pessoa::kubernetes {

namespace {

// A new salt would end the user's connections.
user_change stable_user(const std::string& deployment, const std::string& secret_key) {
  user_change user{user_of(deployment), user_change::action::put, false};
  const auto password = password_of(deployment, secret_key);
  const auto salt = hmac(digest_kind::sha256, password, "salt");
  for (const auto kind : scram_digests)
    user.verifiers.at(static_cast<size_t>(kind)) = verifier_of_salted(
        kind, pbkdf2(kind, password, salt, scram_iterations_min), salt, scram_iterations_min);
  return user;
}

bool is_written(const program::needed_right& right) {
  return right.operation == access_operation::all || right.operation == access_operation::write;
}

// Sources may share their topics.
bool reaches_into(const program::needed_right& own, const program::needed_right& other) {
  if (!own.pattern.ends_with('*') || own.kind != other.kind || !is_written(own) || !is_written(other))
    return false;
  return other.pattern.starts_with(own.pattern.substr(0, own.pattern.size() - 1))
         && (own.pattern != other.pattern || own.kind != resource_kind::topic);
}

bool share_a_group(const program::needed_rights& one, const program::needed_rights& other) {
  return std::ranges::any_of(one.all(), [&other](const program::needed_right& right) {
    return right.kind == resource_kind::group && other.all().contains(right);
  });
}

// Patterns skip the topics that begin so (connect::matches_topic), and rules cannot. Empty: the rule covers none.
std::string_view find_skipped_prefix(const program::needed_right& right) {
  if (right.kind != resource_kind::topic || !right.pattern.ends_with('*')) return {};
  const auto own = std::string_view{right.pattern}.substr(0, right.pattern.size() - 1);
  for (const std::string_view skipped : {"connect.", "__"})
    if (skipped.starts_with(own) || own.starts_with(skipped)) return skipped;
  return {};
}

} // namespace

std::string user_of(const std::string& deployment) { return joined(user_prefix, deployment); }

std::string password_of(const std::string& deployment, const std::string& secret_key) {
  return to_hex(hmac(digest_kind::sha256, secret_key, "password of the chart's user " + deployment));
}

result<std::vector<access_rule>> rules_for(const std::string& deployment,
                                           const program::needed_rights& rights) {
  std::vector<access_rule> rules;
  for (const auto& each : rights.all()) {
    if (const auto star = each.pattern.find('*');
        star != std::string::npos && star + 1 != each.pattern.size())
      return error{ec::invalid_argument,
                   joined(deployment, " uses the topics ", each.pattern,
                          ", but an access rule takes only a name or a prefix: name the topics in one of "
                          "these ways, or give the worker a loginSecret")};
    if (const auto skipped = find_skipped_prefix(each); !skipped.empty())
      return error{ec::invalid_argument,
                   joined(deployment, " uses the topics ", each.pattern,
                          ", but an access rule for them would also open ", skipped,
                          "*, which the cluster and connectors keep for themselves: name the topics or a "
                          "longer prefix, or give the worker a loginSecret")};
    rules.push_back(client::rule_for(user_of(deployment), each.operation, each.kind, each.pattern));
  }
  return rules;
}

result<void> check_workers_apart(const deployment_rights& wanted) {
  for (const auto& [deployment, rights] : wanted)
    for (const auto& [neighbour, its_rights] : wanted) {
      if (deployment == neighbour || share_a_group(rights, its_rights)) continue;
      for (const auto& own : rights.all())
        for (const auto& other : its_rights.all())
          if (reaches_into(own, other))
            return error{ec::invalid_argument,
                         joined(deployment, " needs the ",
                                own.kind == resource_kind::topic ? "topics " : "transactional ids ",
                                own.pattern, ", which include ", other.pattern, " of ", neighbour,
                                ": give one of them other names (a query takes --name in args), or give ",
                                deployment, " a loginSecret")};
    }
  return {};
}

result<std::vector<access_changed>> plan_users(const deployment_rights& wanted, const std::string& secret_key,
                                               const std::vector<user_change>& users,
                                               const std::vector<access_rule>& rules) {
  std::vector<access_changed> changes;
  std::set<std::string> staying;
  for (const auto& [deployment, rights] : wanted) {
    if (rights.all().empty()) continue;
    const auto& user = *staying.insert(user_of(deployment)).first;
    PESSOA_TRY(auto needed, rules_for(deployment, rights));
    auto surplus = client::user_removal(user, rules).removed;
    std::erase_if(surplus,
                  [&needed](const access_rule& rule) { return std::ranges::count(needed, rule) > 0; });
    std::erase_if(needed, [&rules](const access_rule& rule) { return std::ranges::count(rules, rule) > 0; });
    changes.push_back({{stable_user(deployment, secret_key)}, std::move(needed), std::move(surplus)});
  }
  for (const auto& user : users)
    if (user.name.starts_with(user_prefix) && !staying.contains(user.name))
      changes.push_back(client::user_removal(user.name, rules));
  return changes;
}

std::vector<std::string> find_holders(const std::vector<node_security_status>& nodes,
                                      const std::set<std::string>& own_addresses,
                                      std::chrono::milliseconds since_logins) {
  std::map<std::string, int64_t> ages_ms;
  for (const auto& node : nodes)
    for (const auto& each : node.tolerated) {
      const std::chrono::milliseconds age_max =
          own_addresses.contains(each.host) ? since_logins : recent_time;
      if (each.age_ms > age_max.count()) continue;
      const auto line =
          joined(each.principal, " at ", each.host, each.client_id.empty() ? "" : " with the client id ",
                 each.client_id, ": ", each.reason);
      auto& age_ms = ages_ms.try_emplace(printable(line), each.age_ms).first->second;
      age_ms = std::min(age_ms, each.age_ms);
    }
  std::vector<std::string> holders;
  holders.reserve(ages_ms.size());
  for (const auto& [line, age_ms] : ages_ms)
    holders.push_back(joined(line, " (", age_ms / 1000, " s ago)"));
  return holders;
}

} // namespace pessoa::kubernetes
