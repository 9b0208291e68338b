// The listeners of a node for Pessoa's own clients: the default one, and those with a name.
#include "node/wiring.hpp"

#include "node/front.hpp"
#include "node/peer/join_cluster.hpp"
#include "node/rpc/listener_address.hpp"
#include "node/rpc/rpc_listener.hpp"
#include "node/rpc/session.hpp"
#include "node/security/caller_of.hpp"

namespace pessoa::node {

result<void> running_node::bind_rpc() {
  auto wanted = settings_.listeners;
  wanted.insert(wanted.begin(), {"", settings_.listen, settings_.advertise});
  for (const auto& listener : wanted) {
    PESSOA_TRY(auto socket, listen_on(listener.listen, listener.name.empty() ? "listen" : "listeners"));
    auto address = socket->address();
    rpc_.push_back({listener, std::move(socket), std::move(address), nullptr});
  }
  rpc_address_ = rpc_.front().address;
  return {};
}

void running_node::add_rpc_addresses(node_registered& registration) const {
  for (const auto& endpoint : rpc_) {
    const auto& name = endpoint.settings.name;
    (name.empty() ? registration.rpc : registration.kafka_listeners[rpc_listener_key(name)]) =
        advertised(endpoint.settings.advertise, *endpoint.socket);
  }
}

void running_node::serve_rpc(rpc_endpoint& endpoint) {
  const auto& name = endpoint.settings.name;
  rpc_listener_options options;
  options.connection.filter.kafka_hint = kafka_address_.empty()
                                             ? std::string{"the Kafka listener is off"}
                                             : "the Kafka protocol is served on " + kafka_address_;
  options.connection.filter.peer_refusal = wrong_port_refusal("the port for clients", peer_address_);
  options.connection.filter.http_hint =
      http_address_.empty() ? std::string{"HTTP is off"} : "HTTP is served on " + http_address_;
  options.connections = {settings_.connections_max, settings_.connections_per_address_max};
  options.connection.slow_reader_deadline = settings_.slow_reader_deadline;
  options.security = security_of(name.empty() ? "rpc" : rpc_listener_key(name));
  if (seams_.security) options.connection.filter.bytes_before_login_max = secured_login_bytes_max;
  rpc_listener_hooks hooks;
  hooks.refused = [this](const std::string& peer, const error& why) {
    seams_.log->info("rpc", "refused a connection from " + peer + ": " + to_string(why));
  };
  hooks.stopped_accepting = [this](const error& why) {
    listener_ended_ = true;
    seams_.log->fail("rpc", to_string(why));
  };
  auto factory = [this, name, security = options.security](
                     std::shared_ptr<connection_context> connection) -> capnp::Capability::Client {
    auto to = std::make_unique<front>(services_, connection->loop(),
                                      caller_of(api::client_protocol::rpc, connection->origin(), security),
                                      byte_budget::make(connection_bytes_budget, services_.replies));
    auto post = [this](std::function<void()> work) {
      if (services_.env != nullptr) services_.env->reads->post(std::move(work));
    };
    return make_bootstrap(std::make_shared<rpc_caller>(
        rpc_node{services_.cluster, services_.version, services_.elsewhere, post, name, request_times_},
        std::move(connection), std::move(to)));
  };
  endpoint.listener = rpc_listener::start(std::move(endpoint.socket), loops_, budget_, std::move(factory),
                                          std::move(options), std::move(hooks));
}

} // namespace pessoa::node
