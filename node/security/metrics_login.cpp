#include "node/security/metrics_login.hpp"

#include "api/login.hpp"
#include "api/rights.hpp"
#include "schema/base/crypto.hpp"

#include <strings.h>

namespace pessoa::node {

namespace {

using metrics_refusal = std::optional<http_reply>;

metrics_refusal check_metrics_right(api::front& to) {
  if (!to.admit_request())
    return http_reply{401,
                      "/metrics needs a user name and password, unless the node has --metrics-open on\n"};
  const auto allowed = api::permit(to, api::rights::see_cluster, resource_kind::cluster);
  return allowed ? metrics_refusal{} : http_reply{403, allowed.error().message + '\n'};
}

} // namespace

kj::Promise<metrics_refusal> admit_to_metrics(std::unique_ptr<api::front> to, const http_request& request) {
  constexpr std::string_view scheme = "Basic ";
  if (!to->who().encrypted && to->is_permissive()) return check_metrics_right(*to);
  if (!to->who().encrypted)
    return metrics_refusal{{403, "/metrics needs https, unless the node has --metrics-open on\n"}};
  if (::strncasecmp(request.authorization.c_str(), scheme.data(), scheme.size()) != 0)
    return check_metrics_right(*to);
  auto credentials = parse_base64(request.authorization.substr(scheme.size())).value_or("");
  if (const auto colon = credentials.find(':'); colon != std::string::npos) credentials[colon] = '\0';
  const auto attempt = api::login_attempt::begin(*to, "PLAIN").value();
  auto done = attempt->step('\0' + credentials).then([&node = *to](const result<api::login_reply>& reply) {
    return reply ? check_metrics_right(node)
                 : http_reply{reply.error().code == ec::overloaded ? 503 : 401, reply.error().message + '\n'};
  });
  return done.attach(std::move(to));
}

} // namespace pessoa::node
