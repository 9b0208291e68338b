#include "schema/exposure.hpp"

#include "schema/base/joined.hpp"
#include "schema/host_port.hpp"

#include <algorithm>

namespace pessoa {

const std::string* find_exposed_host(const std::vector<std::string>& hosts) {
  const auto found = std::ranges::find_if_not(hosts, is_loopback_host);
  return found == hosts.end() ? nullptr : &*found;
}

result<std::string> check_exposure(const exposure& served, bool insecure) {
  const auto* host = find_exposed_host(served.hosts);
  if (host == nullptr || served.danger.empty()) return std::string{};
  const auto where = joined("served beyond loopback (", *host, "): ", served.danger);
  if (insecure) return joined("the ", served.program, " is ", where);
  return error{ec::invalid_argument,
               joined("the ", served.program, " is not ", where, "\n  try: ", served.secure_way,
                      "; or accept the risk with --insecure (PESSOA_INSECURE=true)")};
}

} // namespace pessoa
