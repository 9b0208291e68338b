// Checks the head of a request, so that a foreign page or host name can neither read nor change anything.
#pragma once

#include "schema/base/result.hpp"
#include "tools/console/http/message.hpp"

namespace pessoa::console {

// Where browsers reach the console through a proxy or a name.
struct public_url {
  bool https = false;
  std::string authority; // in lower case, without the scheme's default port
  std::string host;
};
// Error: invalid_argument.
result<public_url> parse_public_url(const std::string& text);

// The names under which the service is served, beside localhost and its own address.
struct served_names {
  std::optional<public_url> published;
  std::vector<std::string> allowed_hosts;   // in lower case, without ports
  std::vector<std::string> allowed_origins; // as browsers send them; their pages may use the service

  [[nodiscard]] bool empty() const { return !published && allowed_hosts.empty() && allowed_origins.empty(); }
  [[nodiscard]] bool allows_origin_of(const request& head) const;
};
// Adds NAME[,NAME...]. Error: invalid_argument.
result<void> allow_hosts(served_names& names, const std::string& list);
// Adds URL[,URL...]. Error: invalid_argument.
result<void> allow_origins(served_names& names, const std::string& list);

struct service_profile {
  std::string name; // for messages
  std::vector<std::string_view>
      body_types; // none of which a browser sends to a foreign server without a preflight
};

// The refusal, if Host, Origin or the type of the body is not acceptable. A service without body types takes any.
std::optional<response> check_caller(const request& head, const served_names& names,
                                     const service_profile& service);

} // namespace pessoa::console
