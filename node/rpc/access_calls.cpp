#include "node/rpc/access_calls.hpp"

#include "node/rpc/translate.hpp"
#include "schema/wire/access_codec.hpp"

namespace pessoa::node {

kj::Promise<void>
list_access(const api::front& to,
            capnp::CallContext<wire::Admin::AccessParams, wire::Admin::AccessResults> context) {
  if (to.security() == nullptr) return fail(context, api::no_security());
  const auto state = to.routes()->access;
  access_changed all{{}, {state->rules.begin(), state->rules.end()}};
  for (const auto& [name, account] : state->users) {
    auto& shown = all.users.emplace_back(user_change{name, user_change::action::put, account.admin});
    for (size_t i = 0; i < shown.verifiers.size(); ++i)
      shown.verifiers[i].emplace().iterations = account.verifiers[i].iterations;
  }
  wire::write_access_change(all, context.getResults().initAll());
  context.getResults().setAuthorities(text(to.security()->authorities()));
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
