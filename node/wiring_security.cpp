// The pages of a secured node, and the warning of an open one.
#include "node/wiring.hpp"

#include "node/front.hpp"
#include "node/http/http_server.hpp"
#include "node/security/caller_of.hpp"
#include "node/security/metrics_login.hpp"

namespace pessoa::node {

void running_node::secure_http(http_handlers& handlers) {
  // Probes need no login, so they learn no names of topics.
  for (auto* reasons : {&handlers.why_not_ready, &handlers.why_not_in_sync})
    *reasons = [all = *reasons] {
      return std::vector<std::string>(all().empty() ? 0 : 1, "not ready: 'pessoa cluster health' says why");
    };
  if (settings_.metrics_open) return;
  handlers.admit_to_metrics = [this](const http_request& request, const acceptor::connection& from) {
    return admit_to_metrics(std::make_unique<front>(services_, *http_loop_,
                                                    caller_of(api::client_protocol::rpc, from, {transport()}),
                                                    nullptr),
                            request);
  };
}

void running_node::warn_if_exposed() const {
  std::vector<std::string> addresses{rpc_address_, peer_address_};
  for (const auto& endpoint : kafka_)
    addresses.push_back(endpoint.address);
  const auto exposed = std::ranges::find_if(
      addresses, [](const auto& at) { return !at.starts_with("127.") && !at.starts_with("[::1]"); });
  if (!seams_.security && exposed != addresses.end())
    seams_.log->warn("security", "this cluster is open: anyone who reaches " + *exposed
                                     + " may read, write and delete everything; --secret-file secures it");
}

} // namespace pessoa::node
