// The front's decisions about its caller.
#include "api/rights.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::api {

namespace {

// Read before the batch is validated: one that is too short for it is refused later.
bool has_transactional_bit(const produce_request& request) {
  constexpr size_t low_attributes_at = 22;
  constexpr uint8_t transactional = 0x10;
  return request.size > low_attributes_at && (request.batch[low_attributes_at] & transactional) != 0;
}

// A permissive cluster records a caller's want so often, however many its requests are.
constexpr duration tolerance_interval = std::chrono::seconds{1};

std::string describe_resource(resource_kind kind, std::string_view name) {
  return kind == resource_kind::cluster ? "the cluster" : joined(name_of(kind), ' ', pessoa::quoted(name));
}

} // namespace

error no_security() {
  return {ec::denied,
          "this cluster has no secret, and so neither users nor access rules: its nodes need --secret-file"};
}

result<void> front::authenticate(const std::string& user, const std::string& credential,
                                 std::optional<timestamp> expiry) {
  const auto principal = "User:" + user;
  if ((who_.login == login_state::password || who_.login == login_state::token)
      && who_.principal != principal)
    return {ec::denied, "the login has failed: this connection belongs to another user"};
  who_.principal = principal;
  who_.login = expiry ? login_state::token : login_state::password;
  who_.credential = credential;
  who_.expiry_ms = expiry ? expiry->value() : 0;
  access_.forget();
  quotas_.forget();
  return {};
}

void front::audit(const audit_event& event) const {
  if (security() != nullptr) security()->audit(who_, event);
}

result<void> front::check_login() const {
  if (who_.is_unrestricted() || is_permissive()) return {};
  return check_valid_login(*routes()->access, who_, time());
}

result<void> front::admit_request() {
  if (who_.login == login_state::open) return {};
  if (!login_audited_at_ && (who_.login == login_state::certificate || who_.login == login_state::secret)) {
    audit({"login", audit_event::verdict::allowed,
           who_.login == login_state::secret ? "secret" : "certificate"});
    login_audited_at_ = time().now();
  }
  auto valid = check_valid_login(*routes()->access, who_, time());
  if (valid) return {};
  if (!is_permissive()) {
    audit({.kind = "connection", .outcome = audit_event::verdict::denied, .reason = valid.error().message});
    return valid;
  }
  if (const auto now = time().now(); !login_audited_at_ || now >= *login_audited_at_ + tolerance_interval) {
    audit(
        {.kind = "connection", .outcome = audit_event::verdict::tolerated, .reason = valid.error().message});
    login_audited_at_ = now;
  }
  return {};
}

bool front::has_right(access_operation operation, resource_kind kind, std::string_view name) const {
  if (who_.is_unrestricted()) return true;
  const auto state = routes()->access;
  return access_.decide(state, who_, operation, kind, name).decision.allowed
         && check_valid_login(*state, who_, time());
}

result<void> front::deny(access_guard::verdict& verdict, access_operation operation, resource_kind kind,
                         const std::string& what) const {
  const bool is_tolerated = is_permissive();
  const auto now = time().now();
  // admit_request() has recorded a caller without a valid login.
  if (is_tolerated
      && ((verdict.recorded_at && now < *verdict.recorded_at + tolerance_interval)
          || !check_valid_login(*routes()->access, who_, time())))
    return {};
  auto why = denial(who_, operation, kind, what);
  if (!std::exchange(verdict.recorded_at, now) && !is_tolerated)
    log().info("access", why.message + ", at " + who_.address);
  audit({"access", is_tolerated ? audit_event::verdict::tolerated : audit_event::verdict::denied,
         std::string{name_of(operation)}, what, why.message,
         verdict.decision.by != nullptr ? to_string(*verdict.decision.by) : ""});
  return is_tolerated ? result<void>{} : why;
}

result<void> front::permit(access_operation operation, resource_kind kind, std::string_view name) const {
  if (has_right(operation, kind, name)) return {};
  return deny(access_.decide(routes()->access, who_, operation, kind, name), operation, kind,
              describe_resource(kind, name));
}

bool front::may(access_operation operation, resource_kind kind, std::string_view name) const {
  return is_permissive() || has_right(operation, kind, name);
}

result<void> front::permit(access_operation operation, const topic_id& topic) const {
  if (who_.is_unrestricted()) return {};
  const auto snapshot = routes();
  const auto* found = snapshot->find(topic);
  if (found == nullptr) return is_permissive() ? result<void>{} : no_topic_with_id(topic);
  auto allowed = permit(operation, resource_kind::topic, found->name);
  if (allowed || sees_topic(*this, found->name)) return allowed;
  return denial(who_, operation, resource_kind::topic, "topic " + pessoa::to_string(topic));
}

result<void> front::permit_some(access_operation operation, resource_kind kind) const {
  if (who_.is_unrestricted()
      || (has_login() && may_access_some(*routes()->access, question_of(who_, operation, kind))))
    return {};
  return deny(access_.decide(routes()->access, who_, operation, kind, ""), operation, kind,
              joined("any ", name_of(kind)));
}

result<void> front::permit_all(access_operation operation, resource_kind kind) const {
  if (who_.is_unrestricted()
      || (has_login() && may_access_all(*routes()->access, question_of(who_, operation, kind))))
    return {};
  return deny(access_.decide(routes()->access, who_, operation, kind, ""), operation, kind,
              joined("every ", name_of(kind)));
}

void front::hide_groups(protocol::groups_listed& listed) const {
  if (api::may(*this, rights::see_cluster, resource_kind::cluster)) return;
  std::erase_if(listed.groups, [this](const auto& group) {
    return !api::may(*this, rights::see_group, resource_kind::group, group.id);
  });
}

result<void> front::permit_creation(std::string_view topic) const {
  if (has_right(access_operation::create, resource_kind::cluster)) return {};
  return permit(access_operation::create, resource_kind::topic, topic);
}

result<void> front::permit_deletion(std::string_view topic) const {
  if (has_right(access_operation::remove, resource_kind::cluster)) return {};
  PESSOA_CHECK(permit(access_operation::remove, resource_kind::topic, topic));
  return api::permit(*this, rights::see_topic, resource_kind::topic, topic);
}

result<void> front::permit_producer_id() const {
  if (has_right(access_operation::idempotent_write, resource_kind::cluster)) return {};
  const auto writes = api::permit_some(*this, rights::produce, resource_kind::topic);
  return writes ? writes : error{ec::denied, writes.error().message};
}

result<void> front::permit_batch(const produce_request& request) const {
  if (who_.is_unrestricted()) return {};
  PESSOA_CHECK(api::permit(*this, rights::produce, request.to.topic));
  if (!has_transactional_bit(request)) return {};
  if (!request.transactional_id)
    return api::permit_some(*this, rights::produce_in_transaction, resource_kind::transactional_id);
  if (request.transactional_id->empty())
    return denial(who_, *rights::produce_in_transaction.transactional_id, resource_kind::transactional_id,
                  "a transaction without an id");
  return api::permit(*this, rights::produce_in_transaction, resource_kind::transactional_id,
                     *request.transactional_id);
}

peer::write_origin front::origin(peer::write_origin relayed_for) const {
  if (is_permissive()) return {};
  if (!who_.is_unrestricted()) return {who_.principal, std::string{host_of(who_)}};
  return who_.protocol == client_protocol::relay ? std::move(relayed_for) : peer::write_origin{};
}

result<void> front::permit_access_change(const access_changed& change) const {
  const bool has_only_quotas = !change.quotas.empty() && change.entries() == change.quotas.size()
                               && change.mode == security_mode::none;
  if (!has_only_quotas && security() == nullptr) return no_security();
  for (const auto& [operation, is_needed] : {std::pair{*rights::change_access.cluster, !has_only_quotas},
                                             {*rights::change_quotas.cluster, !change.quotas.empty()}}) {
    if (!is_needed || has_right(operation, resource_kind::cluster)) continue;
    const auto what = describe_resource(resource_kind::cluster, "");
    auto why = denial(who_, operation, resource_kind::cluster, what);
    audit({"access", audit_event::verdict::denied, std::string{name_of(operation)}, what, why.message});
    return why;
  }
  return {};
}

} // namespace pessoa::api
