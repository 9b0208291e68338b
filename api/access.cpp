#include "api/access.hpp"

#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>

namespace pessoa::api {

namespace {

constexpr size_t verdicts_max = 4096, cached_name_bytes_max = 256;

} // namespace

bool has_valid_login(const protocol::access_state& state, const caller& who) {
  if (who.login != login_state::password) return who.login != login_state::required;
  const auto* account = state.account_of(who.principal);
  return account != nullptr
         && std::ranges::count(account->verifiers, who.credential, &scram_verifier::stored_key) > 0;
}

protocol::access_question question_of(const caller& who, access_operation operation, resource_kind kind,
                                      std::string_view name) {
  auto address = std::string_view{who.address}.substr(0, who.address.rfind(':'));
  if (address.starts_with('[')) address = address.substr(1, address.find_first_of("%]") - 1);
  return {who.principal, address, operation, kind, name};
}

error denial(const caller& who, access_operation operation, resource_kind kind, const std::string& what) {
  const auto code = kind == resource_kind::topic              ? ec::topic_denied
                    : kind == resource_kind::group            ? ec::group_denied
                    : kind == resource_kind::transactional_id ? ec::transactional_id_denied
                                                              : ec::denied;
  return {code, joined(who.principal, " lacks the right '", name_of(operation), "' on ", what)};
}

result<void> access_guard::check(const state_ptr& state, const caller& who, access_operation operation,
                                 resource_kind kind, std::string_view name, log_sink* log) {
  if (state != state_ || verdicts_.size() >= verdicts_max) {
    verdicts_.clear();
    state_ = state;
  }
  // No rule has so long a name, so its beginning decides.
  name = name.substr(0, cached_name_bytes_max);
  const std::tuple key{operation, kind, std::string{name}};
  auto known = verdicts_.find(key);
  if (known == verdicts_.end()) {
    const bool allowed = has_valid_login(*state, who)
                         && decide_access(*state, question_of(who, operation, kind, name)).allowed;
    known = verdicts_.emplace(key, verdict{allowed}).first;
  }
  if (known->second.allowed) return {};
  auto why = denial(who, operation, kind,
                    kind == resource_kind::cluster ? "the cluster"
                                                   : joined(name_of(kind), ' ', pessoa::quoted(name)));
  if (log != nullptr && !std::exchange(known->second.is_logged, true))
    log->info("access", why.message + ", at " + who.address);
  return why;
}

} // namespace pessoa::api
