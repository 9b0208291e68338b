#include "client/access_control.hpp"

#include "client/call_admin.hpp"
#include "schema/access/match_checks.hpp"
#include "schema/wire/access_codec.hpp"

namespace pessoa::client {

namespace {

// A user with a password may have any name, so a caller who cannot look must assume one for each name.
user_list assume_password_users(const access_changed& change) {
  user_list out;
  const auto assume = [&out](std::string name) {
    out.emplace_back(user_change{std::move(name)}).verifiers[0].emplace().iterations = 1;
  };
  for (const auto& rule : change.added)
    assume(rule.principal.substr(rule.principal.find(':') + 1));
  for (const auto& quota : change.quotas)
    if (quota.key.user) assume(*quota.key.user);
  return out;
}

} // namespace

result<access_listing> access_control::list() const {
  return call_admin<access_listing>(
      *cluster_.internals(), "list users and rules", engine::repeat::always,
      [](wire::Admin::Client& admin) { return admin.accessRequest(); },
      [](engine& /*core*/, wire::Admin::AccessResults::Reader answer) -> result<access_listing> {
        PESSOA_TRY(auto all, wire::read_access_change(answer.getAll()));
        return access_listing{std::move(all.users), std::move(all.added), answer.getAuthorities().cStr()};
      });
}

result<void> access_control::change(const access_changed& change) const {
  user_list users;
  if (depends_on_users(change)) {
    // Quotas can be set on an open cluster, and without the right to list users.
    auto all = list();
    if (!all && all.error().code != ec::denied) return all.error();
    if (all) {
      users = std::move(all->users);
    } else if (const auto known = status();
               !known) { // an open cluster has no users, and tells everyone its status
      if (known.error().code != ec::denied) return known.error();
      users = assume_password_users(change);
    }
  }
  PESSOA_CHECK(check_can_match(change, std::move(users)));
  return store(change);
}

result<void> access_control::store(const access_changed& change) const {
  const auto done = call_admin<bool>(
      *cluster_.internals(), "change users and rules", engine::repeat::when_certain,
      [change](wire::Admin::Client& admin) {
        auto request = admin.changeAccessRequest();
        wire::write_access_change(change, request.initChange());
        return request;
      },
      [](engine& /*core*/, wire::Admin::ChangeAccessResults::Reader /*answer*/) { return true; });
  return done ? result<void>{} : done.error();
}

result<access_verdict> access_control::check(const access_rule& question) const {
  return call_admin<access_verdict>(
      *cluster_.internals(), "check a right", engine::repeat::always,
      [question](wire::Admin::Client& admin) {
        auto request = admin.checkAccessRequest();
        wire::write_rule(question, request.initQuestion());
        return request;
      },
      [](engine& /*core*/, wire::Admin::CheckAccessResults::Reader answer) {
        return access_verdict{answer.getAllowed(), answer.getReason().cStr()};
      });
}

result<std::vector<quota_change>> access_control::quotas() const {
  return call_admin<std::vector<quota_change>>(
      *cluster_.internals(), "list quotas", engine::repeat::always,
      [](wire::Admin::Client& admin) { return admin.quotasRequest(); },
      [](engine& /*core*/, wire::Admin::QuotasResults::Reader answer) -> result<std::vector<quota_change>> {
        PESSOA_TRY(auto all, wire::read_quotas(answer.getAll()));
        return all;
      });
}

result<std::vector<node_security_status>> access_control::status() const {
  return call_admin<std::vector<node_security_status>>(
      *cluster_.internals(), "ask for the nodes' security", engine::repeat::always,
      [](wire::Admin::Client& admin) { return admin.securityStatusRequest(); },
      [](engine& /*core*/,
         wire::Admin::SecurityStatusResults::Reader answer) -> result<std::vector<node_security_status>> {
        PESSOA_TRY(auto nodes, wire::read_security_status(answer.getNodes()));
        return nodes;
      });
}

} // namespace pessoa::client
