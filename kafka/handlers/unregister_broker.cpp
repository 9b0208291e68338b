// UnregisterBroker: begins to remove a node, living or dead. Unlike in Kafka, its replicas move away first.
#include "kafka/handlers/handlers.hpp"
#include "kafka/handlers/operator_calls.hpp"

namespace pessoa::kafka {

template <>
kj::Promise<answer> unregister_broker_handler::handle(exchange x, unregister_broker_request asked) {
  return x.to()
      .operate(remove_nodes_request{{node_id{asked.broker_id}}})
      .then([x](result<controller_outcome> done) {
        unregister_broker_response out;
        if (!done) set_outcome(x, done.error(), out);
        return reply(x, out);
      });
}

} // namespace pessoa::kafka
