// users, acls and quotas. The cluster decides whether the caller may see or change them.
#include "client/access_control.hpp"
#include "client/rule_text.hpp"
#include "schema/access/scram.hpp"
#include "schema/base/units.hpp"
#include "schema/topic_config.hpp"
#include "services/reports/access_doubts.hpp"
#include "services/reports/state_json.hpp"
#include "tools/console/api/routes.hpp"

namespace pessoa::console {

namespace {

client::access_control access_of(const call& c) { return client::access_control{c.caller->cluster}; }

// Answers with `entry`, and with warnings if it looks unintended.
reply store_entry(const call& c, const access_changed& change, program::json entry, int status) {
  PESSOA_CHECK(access_of(c).change(change));
  if (const auto doubts = reports::doubts_about(access_of(c), change); !doubts.empty())
    entry["warnings"] = doubts;
  return json_response(entry, status);
}

reply list_users(const call& c) {
  PESSOA_TRY(const auto all, access_of(c).list());
  auto list = program::json::array();
  std::ranges::transform(all.users, std::back_inserter(list), reports::user_as_json);
  return json_response({{"users", std::move(list)}});
}

reply create_user(const call& c) {
  PESSOA_TRY(const auto body, json_body::parse(c.http, {"name", "password", "admin"}));
  user_change user{{}, user_change::action::create};
  PESSOA_TRY(user.name, body.text("name"));
  PESSOA_TRY(user.admin, body.flag("admin"));
  const auto generated = to_hex(secure_random(16));
  PESSOA_TRY(const auto password, body.text("password", generated));
  if (password.empty() || password.find('\0') != std::string::npos)
    return {ec::invalid_argument,
            "the password must not be empty or contain NUL; leave it out to have one generated"};
  for (const auto digest : scram_digests)
    user.verifiers.at(static_cast<size_t>(digest)) = make_verifier(digest, password);
  PESSOA_CHECK(access_of(c).change({{user}}));
  auto out = reports::user_as_json(user);
  if (password == generated) out["password"] = generated;
  return json_response(out, 201);
}

reply delete_user(const call& c) {
  PESSOA_TRY(const auto all, access_of(c).list());
  PESSOA_CHECK(access_of(c).change(client::user_removal(c.name(), all.rules)));
  return json_response({{"deleted", c.name()}});
}

reply list_rules(const call& c) {
  PESSOA_TRY(const auto all, access_of(c).list());
  auto list = program::json::array();
  std::ranges::transform(all.rules, std::back_inserter(list), reports::rule_as_json);
  return json_response({{"acls", std::move(list)}});
}

// In the form in which it is listed or was answered.
result<access_rule> parse_rule(const request& from) {
  PESSOA_TRY(const auto body, json_body::parse(from, {"principal", "permission", "operation", "resource",
                                                      "name", "prefixed", "host", "warnings"}));
  PESSOA_TRY(const auto principal, body.text("principal"));
  PESSOA_TRY(const auto permission, body.text("permission", "allow"));
  PESSOA_CHECK(check_name(permission, {"allow", "deny"}, "permission"));
  PESSOA_TRY(const auto operation_name, body.text("operation"));
  const auto operation = operation_named(operation_name);
  if (!operation)
    return error{ec::invalid_argument, "there is no operation " + pessoa::quoted(operation_name)};
  PESSOA_TRY(const auto resource_name, body.text("resource"));
  const auto resource = resource_named(resource_name);
  if (!resource)
    return error{ec::invalid_argument, "there is no kind of resource " + pessoa::quoted(resource_name)};
  access_rule rule{
      client::principal_named(principal), *resource, {}, false, *operation, permission == "deny"};
  PESSOA_TRY(rule.name, body.text("name", resource == resource_kind::cluster
                                              ? std::optional<std::string>{cluster_resource}
                                              : std::nullopt));
  PESSOA_TRY(rule.prefixed, body.flag("prefixed"));
  PESSOA_TRY(rule.host, body.text("host", "*"));
  return rule;
}

reply add_rule(const call& c) {
  PESSOA_TRY(const auto rule, parse_rule(c.http));
  return store_entry(c, {{}, {rule}}, reports::rule_as_json(rule), 201);
}

reply remove_rule(const call& c) {
  PESSOA_TRY(const auto rule, parse_rule(c.http));
  PESSOA_TRY(const auto all, access_of(c).list());
  if (std::ranges::count(all.rules, rule) == 0)
    return {ec::not_found, "there is no rule \"" + to_string(rule) + '"'};
  PESSOA_CHECK(access_of(c).change({{}, {}, {rule}}));
  return json_response(reports::rule_as_json(rule));
}

reply list_quotas(const call& c) {
  PESSOA_TRY(const auto all, access_of(c).quotas());
  auto list = program::json::array();
  std::ranges::transform(all, std::back_inserter(list), reports::quota_as_json);
  return json_response({{"quotas", std::move(list)}});
}

// In the form in which it is listed or was answered.
result<quota_change> parse_quota(const request& from, bool needs_rate) {
  PESSOA_TRY(const auto body, json_body::parse(from, {"user", "clientId", "quota", "rate", "warnings"}));
  PESSOA_TRY(const auto name, body.text("quota"));
  const auto kind = quota_named(name);
  if (!kind) return error{ec::invalid_argument, "there is no quota " + pessoa::quoted(name)};
  quota_change out{{{}, {}, *kind}};
  for (const auto& [field, into] : {std::pair{"user", &out.key.user}, {"clientId", &out.key.client_id}}) {
    PESSOA_TRY(const auto typed, body.text(field, ""));
    if (!typed.empty()) *into = typed == "*" ? "" : typed;
  }
  if (!needs_rate) return out;
  if (const auto typed = body.text("rate"); typed && *kind != quota_kind::mutations) {
    const auto bytes = parse_size(without_per_second(*typed));
    if (!bytes)
      return error{ec::invalid_argument, "rate " + pessoa::quoted(*typed) + " is " + bytes.error().message};
    if (*bytes == 0) return error{ec::invalid_argument, "rate must be above 0"};
    out.rate = static_cast<double>(*bytes);
  } else {
    PESSOA_TRY(out.rate, body.positive_number("rate"));
  }
  return out;
}

reply set_quota(const call& c) {
  PESSOA_TRY(const auto quota, parse_quota(c.http, true));
  return store_entry(c, {.users = {}, .quotas = {quota}}, reports::quota_as_json(quota), 200);
}

reply remove_quota(const call& c) {
  PESSOA_TRY(const auto quota, parse_quota(c.http, false));
  PESSOA_TRY(const auto all, access_of(c).quotas());
  const auto found = std::ranges::find(all, quota.key, &quota_change::key);
  if (found == all.end()) return {ec::not_found, "there is no such quota"};
  PESSOA_CHECK(access_of(c).change({.users = {}, .quotas = {quota}}));
  return json_response(reports::quota_as_json(*found));
}

} // namespace

void add_access_routes(route_table& routes) {
  routes.push_back({"GET", "users", list_users});
  routes.push_back({"POST", "users", create_user});
  routes.push_back({"DELETE", "users/{user}", delete_user});
  routes.push_back({"GET", "acls", list_rules});
  routes.push_back({"POST", "acls", add_rule});
  routes.push_back({"DELETE", "acls", remove_rule});
  routes.push_back({"GET", "quotas", list_quotas});
  routes.push_back({"POST", "quotas", set_quota});
  routes.push_back({"DELETE", "quotas", remove_quota});
}

} // namespace pessoa::console
