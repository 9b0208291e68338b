#include "api/access.hpp"

#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>

namespace pessoa::api {

namespace {

constexpr size_t verdicts_max = 4096, cached_name_bytes_max = 256;

} // namespace

result<void> check_valid_login(const protocol::access_state& state, const caller& who, const clock& time) {
  if (who.lacks_tls) return {ec::denied, "the connection has no TLS"};
  if (who.login == login_state::required) return {ec::denied, "the connection has not logged in"};
  // Clients connect again after this error, with their next token.
  if (who.login == login_state::token && time.wall().value() >= who.expiry_ms)
    return {ec::disconnected, "the connection's token has expired"};
  if (who.login != login_state::password) return {};
  const auto* account = state.account_of(who.principal);
  if (account != nullptr
      && std::ranges::count(account->verifiers, who.credential, &scram_verifier::stored_key) > 0)
    return {};
  return {ec::denied, "the connection's user was deleted, or has another password"};
}

std::string_view host_of(const caller& who) {
  const auto address = std::string_view{who.address}.substr(0, who.address.rfind(':'));
  return address.starts_with('[') ? address.substr(1, address.find_first_of("%]") - 1) : address;
}

protocol::access_question question_of(const caller& who, access_operation operation, resource_kind kind,
                                      std::string_view name) {
  return {who.principal, host_of(who), operation, kind, name};
}

error denial(const caller& who, access_operation operation, resource_kind kind, const std::string& what) {
  const auto code = kind == resource_kind::topic              ? ec::topic_denied
                    : kind == resource_kind::group            ? ec::group_denied
                    : kind == resource_kind::transactional_id ? ec::transactional_id_denied
                                                              : ec::denied;
  return {code, joined(who.principal, " lacks the right '", name_of(operation), "' on ", what)};
}

std::string describe_access_change(const access_changed& change) {
  std::string out = "changed access";
  for (const auto& user : change.users)
    out += joined(user.what == user_change::action::remove ? "; removed user " : "; stored user ",
                  pessoa::quoted(user.name), user.admin == true ? " as administrator" : "");
  for (const auto& rule : change.removed)
    out += "; removed " + to_string(rule);
  for (const auto& rule : change.added)
    out += "; added " + to_string(rule);
  for (const auto& [key, rate] : change.quotas)
    out +=
        rate > 0 ? "; set " + to_string(key) + " to " + std::to_string(rate) : "; removed " + to_string(key);
  if (change.mode != security_mode::none) out += joined("; the cluster is ", name_of(change.mode));
  return out;
}

access_guard::verdict& access_guard::decide(const state_ptr& state, const caller& who,
                                            access_operation operation, resource_kind kind,
                                            std::string_view name) {
  if (state != state_ || verdicts_.size() >= verdicts_max) {
    verdicts_.clear();
    state_ = state;
  }
  // No rule has so long a name, so its beginning decides.
  name = name.substr(0, cached_name_bytes_max);
  const std::tuple key{operation, kind, std::string{name}};
  auto known = verdicts_.find(key);
  if (known == verdicts_.end())
    known =
        verdicts_.emplace(key, verdict{decide_access(*state, question_of(who, operation, kind, name))}).first;
  return known->second;
}

} // namespace pessoa::api
