#include "node/rpc/relayed_membership.hpp"

#include "node/rpc/call_rights.hpp"
#include "node/rpc/requests.hpp"
#include "node/rpc/translate.hpp"
#include "schema/wire/cancellation.hpp"

namespace pessoa::node {

namespace {

// The coordinator's node holds a commit for up to 30 s during a rebalance.
constexpr duration commit_timeout = std::chrono::seconds{30} + relay_margin;

class relayed_membership final : public guarded_server<wire::GroupMembership> {
public:
  relayed_membership(std::shared_ptr<rpc_caller> caller, std::shared_ptr<other_node> coordinator,
                     wire::GroupMembership::Client remote, wire::GroupListener::Client listener,
                     std::string group)
      : guarded_server(*caller, std::move(group)), caller_(std::move(caller)),
        coordinator_(std::move(coordinator)), remote_(kj::mv(remote)), listener_(kj::mv(listener)),
        watching_(coordinator_->when_broken().then([this] { end(); }).eagerlyEvaluate(nullptr)) {}

  kj::Promise<void> heartbeat(HeartbeatContext context) override {
    return forward(context, remote_.heartbeatRequest(), relay_margin, ec::not_leader);
  }

  kj::Promise<void> commit(CommitContext context) override {
    auto request = remote_.commitRequest();
    request.setOffsets(context.getParams().getOffsets());
    return forward(context, kj::mv(request), commit_timeout, ec::unknown_result);
  }

  kj::Promise<void> subscribe(SubscribeContext context) override {
    auto request = remote_.subscribeRequest();
    request.setTopics(context.getParams().getTopics());
    return forward(context, kj::mv(request), relay_margin, ec::not_leader);
  }

  kj::Promise<void> leave(LeaveContext context) override {
    left_ = true;
    return forward(context, remote_.leaveRequest(), relay_margin, ec::not_leader);
  }

private:
  [[nodiscard]] error coordinator_lost(ec code) const {
    return {code, "the group's coordinator at " + coordinator_->address() + " does not answer: join again"};
  }

  template <class Context, class Params, class Results>
  kj::Promise<void> forward(Context context, capnp::Request<Params, Results> request, duration timeout,
                            ec if_lost) {
    if (ended_) return fail(context, coordinator_lost(ec::not_leader));
    allow_cancellation(context);
    kj::Promise<capnp::Response<Results>> sent = request.send();
    return caller_->to.loop()
        .timer()
        .timeoutAfter(timeout.count() * kj::NANOSECONDS, kj::mv(sent))
        .then([context](capnp::Response<Results>&& answer) mutable { context.setResults(answer); },
              [this, context, if_lost](kj::Exception&&) mutable {
                refuse(context, coordinator_lost(if_lost));
                end();
              });
  }

  void end() {
    if (std::exchange(ended_, true) || left_) return;
    auto call = listener_.endRequest();
    wire::write_error(coordinator_lost(ec::not_leader), call.initError());
    ending_ = call.send().ignoreResult().eagerlyEvaluate([](kj::Exception&&) {});
  }

  std::shared_ptr<rpc_caller> caller_;
  std::shared_ptr<other_node> coordinator_;
  wire::GroupMembership::Client remote_;
  wire::GroupListener::Client listener_;
  bool ended_ = false, left_ = false;
  kj::Promise<void> ending_ = nullptr;
  kj::Promise<void> watching_;
};

} // namespace

kj::Promise<void> relay_join(const std::shared_ptr<rpc_caller>& caller,
                             const std::shared_ptr<other_node>& coordinator, join_group_context context) {
  auto join = [caller, context](wire::Session::Client session) mutable {
    auto request = session.joinGroupRequest();
    request.setRequest(context.getParams().getRequest());
    request.getRequest().setClientId(text(caller->to.who().client_id));
    request.getRequest().setClientAddress(text(caller->to.who().address));
    request.setListener(context.getParams().getListener());
    return request.send();
  };
  using remote = wire::GroupMembership::Client;
  return caller->others.sessions()
      .request<remote>(coordinator, relay_margin, ec::leader_not_available, std::move(join),
                       [](wire::Session::JoinGroupResults::Reader answer) { return answer.getMembership(); })
      .then([caller, coordinator, context](result<remote> joined) mutable {
        if (!joined) return refuse(context, joined.error());
        context.getResults().setMembership(kj::heap<relayed_membership>(
            caller, coordinator, kj::mv(*joined), context.getParams().getListener(),
            text_of(context.getParams().getRequest().getGroup())));
      });
}

} // namespace pessoa::node
