#include "api/login.hpp"

#include "api/bridge.hpp"

#include <algorithm>

namespace pessoa::api {

namespace {

constexpr duration failure_pause = std::chrono::milliseconds{100};

using login_outcome = kj::Promise<result<login_reply>>;

// It does not outlive the front.
struct login_ending {
  front* node;
  std::string mechanism, claimed_user;

  [[nodiscard]] login_outcome fail(const error& why) const {
    node->log().info("access", "at " + node->who().address + ", " + why.message);
    auto claimant = node->who();
    if (!claimed_user.empty()) claimant.principal = "User:" + claimed_user;
    node->security()->audit(claimant, {"login", audit_event::verdict::denied, mechanism, "", why.message});
    return node->after(failure_pause).then([why] { return result<login_reply>{why}; });
  }

  [[nodiscard]] login_outcome complete(const protocol::sasl_step& step) const {
    if (const auto taken = node->authenticate(step.user.value_or(""), step.credential, step.expiry); !taken)
      return fail(taken.error());
    node->audit({"login", audit_event::verdict::allowed, mechanism});
    return result<login_reply>{login_reply{step.reply, true}};
  }
};

} // namespace

std::vector<std::string> login_attempt::mechanisms(const front& node) {
  return node.security() != nullptr
             ? protocol::sasl_mechanisms(node.who().encrypted, node.security()->token_policy() != nullptr)
             : std::vector<std::string>{};
}

result<std::shared_ptr<login_attempt>> login_attempt::begin(front& node, std::string_view mechanism) {
  auto* security = node.security();
  if (security == nullptr)
    return error{ec::denied, "this cluster has no secret, and so no users: connect without credentials"};
  if (const auto offered = mechanisms(node); std::ranges::find(offered, mechanism) == offered.end())
    return error{ec::denied, "the mechanism " + pessoa::quoted(mechanism)
                                 + " is not offered: use SCRAM-SHA-256 or SCRAM-SHA-512; PLAIN needs TLS, "
                                   "and OAUTHBEARER also the node's oauth-jwks"};
  return std::make_shared<login_attempt>(
      node, mechanism,
      mechanism == protocol::bearer_mechanism
          ? protocol::sasl_server{security->token_policy()}
          : protocol::sasl_server{mechanism, security->nonce(), security->decoy_key()});
}

login_outcome login_attempt::step(std::string_view message) {
  auto taken = server_.take(message, *node_.routes()->access, node_.time().wall());
  const login_ending ending{&node_, mechanism_, server_.claimed_user()};
  if (!taken) return ending.fail(taken.error());
  if (!taken->user) return result<login_reply>{login_reply{taken->reply}};
  const auto check = std::exchange(taken->check, std::nullopt);
  if (!check) return ending.complete(*taken);
  auto checked = bridge<bool>(
      node_.loop(), {ec::overloaded, "too many passwords are being checked: try again, or use SCRAM"});
  node_.security()->run_costly(
      [check = *check, reply = std::move(checked.reply)] { reply->answer(check.passes()); });
  return checked.promise.then([ending, step = std::move(*taken)](const result<bool>& passed) {
    return passed && *passed ? ending.complete(step)
                             : ending.fail(passed ? protocol::wrong_credentials() : passed.error());
  });
}

} // namespace pessoa::api
