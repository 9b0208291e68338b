// The listeners of a node for Kafka's clients: the default one, and those with a name.
#include "node/wiring.hpp"

#include "node/front.hpp"
#include "node/kafka/kafka_listener.hpp"
#include "node/peer/join_cluster.hpp"
#include "node/rpc/rpc_listener.hpp"

namespace pessoa::node {

result<void> running_node::bind_kafka() {
  auto wanted = settings_.kafka_listeners;
  if (settings_.kafka_listen)
    wanted.insert(wanted.begin(), {"", *settings_.kafka_listen, settings_.kafka_advertise});
  for (const auto& listener : wanted) {
    PESSOA_TRY(auto socket,
               listen_on(listener.listen, listener.name.empty() ? "kafka-listen" : "kafka-listeners"));
    auto address = socket->address();
    if (listener.name.empty()) kafka_address_ = address;
    kafka_.push_back({listener, std::move(socket), std::move(address), nullptr});
  }
  return {};
}

void running_node::add_kafka_addresses(node_registered& registration) const {
  for (const auto& endpoint : kafka_) {
    const auto& name = endpoint.settings.name;
    (name.empty() ? registration.kafka : registration.kafka_listeners[name]) =
        advertised(endpoint.settings.advertise, *endpoint.socket);
  }
}

void running_node::serve_kafka() {
  const auto budgets = kafka_listener_budgets::of(budget_);
  for (auto& endpoint : kafka_)
    serve_kafka(endpoint, budgets);
  const auto routes = routes_.load();
  const auto own = routes->nodes.find(env_.self);
  if (own != routes->nodes.end()
      && own->second.registration.kafka_listeners.size()
             < settings_.kafka_listeners.size() + settings_.listeners.size())
    seams_.log->warn(
        "node",
        "other nodes do not know the kafka-listeners of this one: upgrade all nodes, then restart it");
}

void running_node::serve_kafka(kafka_endpoint& endpoint, const kafka_listener_budgets& budgets) {
  kafka::service_options service;
  auto apis = kafka::advertised_apis::limited(settings_.kafka_api_max);
  PESSOA_ASSERT(apis.ok(), settings_.kafka_api_max); // the settings have read it
  service.apis = std::move(*apis);
  service.version = services_.version;
  service.replica_lag_max = settings_.replica_lag_max;
  service.log = seams_.log;
  service.counted = &kafka_counters_;
  service.sessions = fetch_sessions_;
  service.advertised = advertised_by(endpoint.settings.advertise, *endpoint.socket);
  service.listener = endpoint.settings.name;
  kafka_listener_options options;
  using enum listener_protocol;
  const auto protocol = endpoint.settings.security;
  options.security =
      security_of(endpoint.settings.name.empty() ? "kafka" : "kafka." + endpoint.settings.name);
  if (protocol == plaintext || protocol == sasl_plaintext)
    options.security.admits = listener_security::admission::plaintext_too;
  options.security.allows_anonymous = protocol == plaintext || protocol == ssl;
  options.connections = {settings_.connections_max, settings_.connections_per_address_max};
  options.connection.slow_reader_deadline = settings_.slow_reader_deadline;
  options.connection.times = request_times_;
  options.connection.idle_deadline = settings_.idle_deadline;
  options.connection.rpc_hint = "pessoa speaks to " + std::to_string(rpc_.front().listener->port());
  options.connection.peer_refusal = wrong_port_refusal("the port for Kafka's clients", peer_address_);
  options.connection.http_hint =
      http_address_.empty() ? std::string{"HTTP is off"} : "HTTP is served on " + http_address_;
  stream_listener_hooks hooks;
  hooks.refused = [this](const std::string& peer, const error& why) {
    seams_.log->info("kafka", "refused a connection from " + peer + ": " + to_string(why));
  };
  hooks.stopped_accepting = [this](const error& why) {
    listener_ended_ = true;
    seams_.log->fail("kafka", to_string(why));
  };
  auto make_front = [this](io_loop& loop, api::caller who) -> std::unique_ptr<api::front> {
    return std::make_unique<front>(services_, loop, std::move(who),
                                   byte_budget::make(connection_bytes_budget, services_.replies),
                                   ++env_.kafka_connections);
  };
  endpoint.listener =
      node::serve_kafka(std::move(endpoint.socket), loops_, budgets, kafka::make_service(std::move(service)),
                        std::move(make_front), std::move(options), std::move(hooks));
}

} // namespace pessoa::node
