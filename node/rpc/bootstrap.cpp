// The login: by the connection's certificate, a password, a token, or SASL.
#include "node/rpc/session.hpp"

#include "api/login.hpp"
#include "node/rpc/requests.hpp"
#include "node/rpc/translate.hpp"

namespace pessoa::node {

namespace {

constexpr uint16_t protocol_version = 1;

template <class Context>
kj::Promise<void> refuse_login(const rpc_caller& caller, Context& context, const error& why) {
  caller.to.log().info("rpc", caller.connection->peer() + " was refused: " + to_string(why));
  return fail(context, why);
}

template <class Results>
void admit_caller(const std::shared_ptr<rpc_caller>& caller, const hello& said, Results out) {
  const bool is_relay = said.relayed && (caller->to.who().is_unrestricted() || caller->to.is_permissive());
  caller->to.identify(is_relay ? api::client_protocol::relay : api::client_protocol::rpc, said.client_id);
  caller->follows_leaders = said.follows_leaders;
  caller->connection->set_logged_in();
  auto welcome = out.initWelcome();
  welcome.setProtocol(protocol_version);
  wire::write(caller->node.cluster, welcome.initClusterId());
  welcome.setNodeId(caller->to.self().value());
  welcome.setVersion(text(caller->node.version));
  welcome.setMessageBytesMax(static_cast<uint32_t>(rpc_request_bytes_max));
  welcome.setMetadataIndex(caller->to.routes()->index.value());
  welcome.setManyPartitions(true);
  out.setSession(make_session(caller));
}

class sasl_login final : public wire::Login::Server {
public:
  sasl_login(std::shared_ptr<rpc_caller> caller, hello said, std::shared_ptr<api::login_attempt> attempt)
      : caller_(std::move(caller)), said_(std::move(said)), attempt_(std::move(attempt)) {}

  kj::Promise<void> step(StepContext context) override {
    const auto message = context.getParams().getMessage().asChars();
    return take(context, {message.begin(), message.size()});
  }

  template <class Context>
  kj::Promise<void> take(Context context, std::string_view message) {
    if (!attempt_) return fail(context, {ec::denied, "this step of the login was taken already"});
    auto attempt = std::move(attempt_);
    return attempt->step(message).then(
        [caller = caller_, said = said_, attempt, context](const result<api::login_reply>& reply) mutable {
          if (!reply) return refuse(context, reply.error());
          auto out = context.getResults();
          out.setChallenge(text(reply->message).asBytes());
          if (reply->is_complete) return admit_caller(caller, said, out);
          out.setNext(kj::heap<sasl_login>(caller, said, attempt));
        });
  }

private:
  std::shared_ptr<rpc_caller> caller_;
  hello said_;
  std::shared_ptr<api::login_attempt> attempt_;
};

class bootstrap final : public wire::Bootstrap::Server {
public:
  explicit bootstrap(std::shared_ptr<rpc_caller> caller) : caller_(std::move(caller)) {}

  kj::Promise<void> login(LoginContext context) override {
    const auto said = check(context.getParams().getHello());
    if (!said) return refuse_login(*caller_, context, said.error());
    const auto credentials = context.getParams().getHello().getCredentials();
    caller_->to.identify(api::client_protocol::rpc, said->client_id);
    if (credentials.isNone()) {
      if (!caller_->to.admit_request())
        return refuse_login(
            *caller_, context,
            {ec::denied, "this cluster needs a login: give a user name and password, or a certificate"});
      admit_caller(caller_, *said, context.getResults());
      return kj::READY_NOW;
    }
    auto attempt = api::login_attempt::begin(caller_->to, credentials.isSasl()
                                                              ? text_of(credentials.getSasl().getMechanism())
                                                          : credentials.isToken() ? "OAUTHBEARER"
                                                                                  : "PLAIN");
    if (!attempt) return refuse_login(*caller_, context, attempt.error());
    sasl_login first{caller_, *said, std::move(*attempt)};
    if (credentials.isToken())
      return first.take(context, "n,,\1auth=Bearer " + text_of(credentials.getToken()) + "\1\1");
    if (credentials.isPassword())
      return first.take(context, '\0' + text_of(credentials.getPassword().getUser()) + '\0'
                                     + text_of(credentials.getPassword().getPassword()));
    const auto message = credentials.getSasl().getMessage().asChars();
    return first.take(context, {message.begin(), message.size()});
  }

private:
  result<hello> check(wire::Hello::Reader in) {
    const bool is_as_if_open =
        caller_->to.security() == nullptr || (caller_->to.is_permissive() && in.getCredentials().isNone());
    if (std::exchange(has_tried_, true) && !is_as_if_open)
      return error{ec::denied, "a connection logs in once: open another one"};
    PESSOA_TRY(auto said, read_hello(in));
    if (said.cluster && *said.cluster != caller_->node.cluster)
      return error{ec::wrong_cluster, "this node belongs to cluster " + to_string(caller_->node.cluster)
                                          + ", not to " + to_string(*said.cluster)};
    return said;
  }

  std::shared_ptr<rpc_caller> caller_;
  bool has_tried_ = false;
};

} // namespace

wire::Bootstrap::Client make_bootstrap(std::shared_ptr<rpc_caller> caller) {
  return kj::heap<bootstrap>(std::move(caller));
}

} // namespace pessoa::node
