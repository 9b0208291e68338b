#include "node/rpc/access_calls.hpp"

#include "api/user_listing.hpp"
#include "node/rpc/translate.hpp"
#include "schema/wire/access_codec.hpp"

namespace pessoa::node {

namespace {

constexpr duration security_status_timeout = std::chrono::seconds{3};

kj::Promise<node_security_status> security_status_of(rpc_caller& caller, node_id node,
                                                     const actors::routing_snapshot& routes) {
  node_security_status known{node.value(), routes.nodes.at(node).registration.security};
  if (auto* security = caller.to.security(); security != nullptr && node == caller.to.self())
    return security->status(node.value());
  const auto link = known.mode != security_mode::none ? caller.others.link_to(node, routes) : nullptr;
  if (!link) return known;
  return caller.others.sessions()
      .request<std::vector<node_security_status>>(
          link, security_status_timeout, ec::timed_out,
          [](wire::Session::Client there) { return admin_of(there).securityStatusRequest().send(); },
          [](wire::Admin::SecurityStatusResults::Reader answer) {
            return wire::read_security_status(answer.getNodes());
          })
      .then([known](const result<std::vector<node_security_status>>& told) {
        if (!told) return known;
        const auto own = std::ranges::find(*told, known.node, &node_security_status::node);
        return own != told->end() ? *own : known;
      });
}

} // namespace

kj::Promise<void> report_security(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::SecurityStatusParams, wire::Admin::SecurityStatusResults> context) {
  const auto routes = caller.to.routes();
  auto asked = kj::heapArrayBuilder<kj::Promise<node_security_status>>(routes->nodes.size());
  for (const auto& [id, node] : routes->nodes)
    asked.add(security_status_of(caller, id, *routes));
  return kj::joinPromises(asked.finish()).then([context](kj::Array<node_security_status> nodes) mutable {
    wire::write_security_status({nodes.begin(), nodes.end()},
                                context.getResults().initNodes(static_cast<unsigned>(nodes.size())));
  });
}

kj::Promise<void>
list_quotas(const api::front& to,
            capnp::CallContext<wire::Admin::QuotasParams, wire::Admin::QuotasResults> context) {
  const auto state = to.routes()->access;
  std::vector<quota_change> all;
  all.reserve(state->quotas.size());
  for (const auto& [key, rate] : state->quotas)
    all.push_back({key, rate});
  wire::write_quotas(all, context.getResults().initAll(static_cast<unsigned>(all.size())));
  return kj::READY_NOW;
}

kj::Promise<void>
list_access(const api::front& to,
            capnp::CallContext<wire::Admin::AccessParams, wire::Admin::AccessResults> context) {
  if (to.security() == nullptr) return fail(context, api::no_security());
  const auto state = to.routes()->access;
  const access_changed all{api::list_users(*state), {state->rules.begin(), state->rules.end()}};
  wire::write_access_change(all, context.getResults().initAll());
  context.getResults().setAuthorities(text(to.security()->authorities()));
  return kj::READY_NOW;
}

kj::Promise<void>
export_access(const api::front& to,
              capnp::CallContext<wire::Admin::ExportAccessParams, wire::Admin::ExportAccessResults> context) {
  // Unlike permit(), this check is not waived on a permissive cluster.
  if (auto allowed = to.permit_access_change({}); !allowed) return fail(context, allowed.error());
  const auto state = to.routes()->access;
  access_changed all{{}, {state->rules.begin(), state->rules.end()}};
  for (const auto& [name, account] : state->users)
    all.users.push_back({name,
                         user_change::action::create,
                         account.admin,
                         {account.verifiers[0], account.verifiers[1]},
                         account.created});
  to.audit({"access", api::audit_event::verdict::allowed, "export", "the users' password verifiers"});
  wire::write_access_change(all, context.getResults().initAll());
  return kj::READY_NOW;
}

kj::Promise<void>
change_access(api::front& to,
              capnp::CallContext<wire::Admin::ChangeAccessParams, wire::Admin::ChangeAccessResults> context) {
  auto change = wire::read_access_change(context.getParams().getChange());
  if (!change) return fail(context, change.error());
  return to.change_access(std::move(*change)).then([context](const result<controller_outcome>& done) mutable {
    if (!done) return refuse(context, done.error());
    context.getResults().setIndex(done->index.value());
  });
}

kj::Promise<void>
check_access(const api::front& to,
             capnp::CallContext<wire::Admin::CheckAccessParams, wire::Admin::CheckAccessResults> context) {
  if (to.security() == nullptr) return fail(context, api::no_security());
  const auto asked = wire::read_rule(context.getParams().getQuestion());
  if (!asked) return fail(context, asked.error());
  if (const auto valid = protocol::check_rule(*asked); !valid) return fail(context, valid.error());
  const auto state = to.routes()->access;
  const auto [allowed, by] = protocol::decide_access(
      *state, {asked->principal, asked->host, asked->operation, asked->kind, asked->name});
  context.getResults().setAllowed(allowed);
  context.getResults().setReason(text(by != nullptr ? "by the rule " + to_string(*by)
                                      : allowed     ? asked->principal + " is an administrator"
                                                    : "no rule allows it"));
  return kj::READY_NOW;
}

} // namespace pessoa::node
