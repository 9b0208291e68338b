#include "api/login.hpp"

#include "api/bridge.hpp"

#include <algorithm>

namespace pessoa::api {

namespace {

constexpr duration failure_pause = std::chrono::milliseconds{100};

using login_outcome = kj::Promise<result<login_reply>>;

login_outcome fail_login(front& node, const error& why) {
  node.log().info("access", "at " + node.who().address + ", " + why.message);
  return node.after(failure_pause).then([why] { return result<login_reply>{why}; });
}

login_outcome complete_login(front& node, const protocol::sasl_step& step) {
  if (const auto taken = node.authenticate(step.user.value_or(""), step.credential); !taken)
    return fail_login(node, taken.error());
  return result<login_reply>{login_reply{step.reply, true}};
}

} // namespace

std::vector<std::string> login_attempt::mechanisms(const front& node) {
  return node.security() != nullptr ? protocol::sasl_mechanisms(node.who().encrypted)
                                    : std::vector<std::string>{};
}

result<std::shared_ptr<login_attempt>> login_attempt::begin(front& node, std::string_view mechanism) {
  auto* security = node.security();
  if (security == nullptr)
    return error{ec::denied, "this cluster has no secret, and so no users: connect without credentials"};
  if (const auto offered = mechanisms(node); std::ranges::find(offered, mechanism) == offered.end())
    return error{ec::denied, "the mechanism " + pessoa::quoted(mechanism)
                                 + " is not offered: use SCRAM-SHA-256 or SCRAM-SHA-512, or PLAIN over TLS"};
  return std::make_shared<login_attempt>(
      node, protocol::sasl_server{mechanism, security->nonce(), security->decoy_key()});
}

login_outcome login_attempt::step(std::string_view message) {
  auto taken = server_.take(message, *node_.routes()->access);
  if (!taken) return fail_login(node_, taken.error());
  if (!taken->user) return result<login_reply>{login_reply{taken->reply}};
  const auto check = std::exchange(taken->check, std::nullopt);
  if (!check) return complete_login(node_, *taken);
  auto checked = bridge<bool>(
      node_.loop(), {ec::overloaded, "too many passwords are being checked: try again, or use SCRAM"});
  node_.security()->run_costly(
      [check = *check, reply = std::move(checked.reply)] { reply->answer(check.passes()); });
  return checked.promise.then([&node = node_, step = std::move(*taken)](const result<bool>& passed) {
    return passed && *passed ? complete_login(node, step)
                             : fail_login(node, passed ? protocol::wrong_credentials() : passed.error());
  });
}

} // namespace pessoa::api
