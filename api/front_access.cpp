// The front's decisions about its caller.
#include "api/front.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::api {

namespace {

// Read before the batch is validated: one that is too short for it is refused later.
bool has_transactional_bit(const produce_request& request) {
  constexpr size_t low_attributes_at = 22;
  constexpr uint8_t transactional = 0x10;
  return request.size > low_attributes_at && (request.batch[low_attributes_at] & transactional) != 0;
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
  return out;
}

} // namespace

error no_security() {
  return {ec::denied, "this cluster has no secret, and so neither users nor access rules: see --secret-file"};
}

result<void> front::authenticate(const std::string& user, const std::string& credential) {
  const auto principal = "User:" + user;
  if (who_.login == login_state::password && who_.principal != principal)
    return {ec::denied, "the login has failed: this connection belongs to another user"};
  who_.principal = principal;
  who_.login = login_state::password;
  who_.credential = credential;
  access_.forget();
  return {};
}

bool front::has_login() const { return who_.is_unrestricted() || has_valid_login(*routes()->access, who_); }

result<void> front::permit(access_operation operation, resource_kind kind, std::string_view name) const {
  if (who_.is_unrestricted()) return {};
  return access_.check(routes()->access, who_, operation, kind, name, &log());
}

bool front::may(access_operation operation, resource_kind kind, std::string_view name) const {
  return who_.is_unrestricted() || access_.check(routes()->access, who_, operation, kind, name, nullptr).ok();
}

result<void> front::permit(access_operation operation, const topic_id& topic) const {
  if (who_.is_unrestricted()) return {};
  const auto snapshot = routes();
  const auto* found = snapshot->find(topic);
  if (found == nullptr) return no_topic_with_id(topic);
  if (access_.check(snapshot->access, who_, operation, resource_kind::topic, found->name, &log())) return {};
  const bool is_visible = may(access_operation::describe, resource_kind::topic, found->name);
  return denial(who_, operation, resource_kind::topic,
                "topic " + (is_visible ? pessoa::quoted(found->name) : pessoa::to_string(topic)));
}

result<void> front::permit_some(access_operation operation, resource_kind kind) const {
  if (who_.is_unrestricted()
      || (has_login() && may_access_some(*routes()->access, question_of(who_, operation, kind))))
    return {};
  return denial(who_, operation, kind, joined("any ", name_of(kind)));
}

result<void> front::permit_all(access_operation operation, resource_kind kind) const {
  if (who_.is_unrestricted()
      || (has_login() && may_access_all(*routes()->access, question_of(who_, operation, kind))))
    return {};
  return denial(who_, operation, kind, joined("every ", name_of(kind)));
}

void front::hide_groups(protocol::groups_listed& listed) const {
  if (may(access_operation::describe, resource_kind::cluster)) return;
  std::erase_if(listed.groups, [this](const auto& group) {
    return !may(access_operation::describe, resource_kind::group, group.id);
  });
}

result<void> front::permit_creation(std::string_view topic) const {
  if (may(access_operation::create, resource_kind::cluster)) return {};
  return permit(access_operation::create, resource_kind::topic, topic);
}

result<void> front::permit_deletion(std::string_view topic) const {
  if (may(access_operation::remove, resource_kind::cluster)) return {};
  PESSOA_CHECK(permit(access_operation::remove, resource_kind::topic, topic));
  return permit(access_operation::describe, resource_kind::topic, topic);
}

result<void> front::permit_producer_id() const {
  if (may(access_operation::idempotent_write, resource_kind::cluster)) return {};
  const auto writes = permit_some(access_operation::write, resource_kind::topic);
  return writes ? writes : error{ec::denied, writes.error().message};
}

result<void> front::permit_batch(const produce_request& request) const {
  if (who_.is_unrestricted()) return {};
  PESSOA_CHECK(permit(access_operation::write, request.to.topic));
  if (!has_transactional_bit(request)) return {};
  if (!request.transactional_id) return permit_some(access_operation::write, resource_kind::transactional_id);
  if (request.transactional_id->empty())
    return denial(who_, access_operation::write, resource_kind::transactional_id,
                  "a transaction without an id");
  return permit(access_operation::write, resource_kind::transactional_id, *request.transactional_id);
}

kj::Promise<result<controller_outcome>> front::change_access(access_changed change) {
  auto allowed =
      security() == nullptr ? no_security() : permit(access_operation::alter, resource_kind::cluster);
  if (allowed) allowed = check_upgraded(*routes());
  if (allowed
      && change.users.size() + change.added.size() + change.removed.size()
             > protocol::access_change_entries_max)
    allowed = routes()->access->check(change);
  if (!allowed) return result<controller_outcome>{allowed.error()};
  auto line = to_string(who_) + ' ' + describe_access_change(change);
  return send_to_controller(std::move(change))
      .then([&sink = log(), line = std::move(line)](result<controller_outcome> done) {
        if (done) sink.info("admin", line);
        return done;
      });
}

} // namespace pessoa::api
