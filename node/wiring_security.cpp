// The mode, listeners and pages of a secured node.
#include "node/wiring.hpp"

#include "node/front.hpp"
#include "node/http/http_server.hpp"
#include "node/security/caller_of.hpp"
#include "node/security/metrics_login.hpp"

namespace pessoa::node {

// Before any port is open. A new node with the secret enforces, so it never joins in plain text.
result<void> running_node::read_security_mode() {
  const bool is_secured = directory_->has(persistence::directory_flag::secured);
  if (!seams_.security && is_secured)
    return {ec::invalid_argument,
            "this node belongs to a secured cluster: start it with --secret-file. "
            "If the secret is lost, give all nodes a new one from 'pessoa security secret'"};
  if (seams_.security) seams_.security->set_enforcing(is_secured || directory_->is_fresh());
  return {};
}

void running_node::wire_security() {
  env_.note_security_mode = [this](const actors::routing_snapshot& routes) { follow_security_mode(routes); };
  env_.enforce_after = settings_.enforce_after;
  env_.quiet_for = [this] { return has_served_ ? seams_.security->quiet_for() : duration{0}; };
  env_.note_time_to_enforce = [this](std::optional<duration> left) {
    seams_.security->note_time_to_enforce(left);
  };
}

// Metadata from before this life's registration may have an outdated mode.
void running_node::follow_security_mode(const actors::routing_snapshot& routes) {
  const auto mode = routes.access->mode;
  const bool enforces = mode == security_mode::enforcing;
  if (mode == security_mode::none || enforces == seams_.security->is_enforcing()) return;
  const auto self = routes.nodes.find(env_.self);
  if (self == routes.nodes.end() || self->second.registration.process != process_) return;
  seams_.security->set_enforcing(enforces);
  seams_.log->info("security", "this node is now " + std::string{name_of(mode)});
  change_directory([this] {
    return directory_->set(persistence::directory_flag::secured, seams_.security->is_enforcing());
  });
}

listener_security running_node::security_of(const std::string& listener,
                                            listener_security::admission admits) const {
  listener_security out{transport(), admits, false, listener};
  if (seams_.security)
    out.on_denied = [security = seams_.security, listener](const std::string& peer, const error& why) {
      security->audit(
          {.address = peer, .principal = "", .listener = listener},
          {.kind = "connection", .outcome = api::audit_event::verdict::denied, .reason = why.message});
    };
  return out;
}

void running_node::secure_http(http_handlers& handlers) {
  // Probes need no login, so they learn no names of topics.
  for (auto* reasons : {&handlers.why_not_ready, &handlers.why_not_in_sync})
    *reasons = [this, all = *reasons] {
      if (!seams_.security->is_enforcing()) return all();
      return std::vector<std::string>(all().empty() ? 0 : 1, "not ready: 'pessoa cluster health' says why");
    };
  if (settings_.metrics_open) return;
  handlers.admit_to_metrics = [this](const http_request& request, const acceptor::connection& from) {
    return admit_to_metrics(
        std::make_unique<front>(services_, *http_loop_,
                                caller_of(api::client_protocol::rpc, from, security_of("http")), nullptr),
        request);
  };
}

} // namespace pessoa::node
