// Serves Kafka's clients: node/stream/stream_listener.hpp with a kafka_connection on each stream. A refused
// connection is closed without an error, because Kafka's protocol has none for it.
#pragma once

#include "node/kafka/kafka_connection.hpp"

namespace pessoa::node {

struct kafka_listener_options {
  connection_limits connections;
  kafka_connection_options connection;
  listener_security security = {};
};

// The node as one connection sees it. Called on the connection's loop; an exception ends that connection.
using front_factory = std::function<std::unique_ptr<api::front>(io_loop& loop, api::caller who)>;

// `service` is called on all the loops, side by side.
std::unique_ptr<stream_listener>
serve_kafka(std::shared_ptr<listening_socket> socket, std::vector<std::shared_ptr<io_loop>> loops,
            kafka_listener_budgets budgets, std::shared_ptr<kafka::service> service, front_factory make_front,
            kafka_listener_options options, stream_listener_hooks hooks = {});

} // namespace pessoa::node
