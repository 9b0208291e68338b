#include "node/settings/node_exposure.hpp"

namespace pessoa::node {

exposure exposure_of(const node_settings& settings) {
  auto listeners = settings.listeners;
  listeners.insert(listeners.end(), settings.kafka_listeners.begin(), settings.kafka_listeners.end());
  listeners.push_back({"", settings.listen, settings.advertise});
  listeners.push_back({"", settings.peer_listen, settings.peer_advertise});
  if (settings.kafka_listen) listeners.push_back({"", *settings.kafka_listen, settings.kafka_advertise});
  exposure out{"node",
               {},
               settings.is_secured()
                   ? ""
                   : "it has no secret, so everyone who reaches it could read, write and delete everything",
               "secure the cluster with --secret-file FILE (or PESSOA_SECRET), whose text 'pessoa security "
               "secret' prints"};
  for (const auto& listener : listeners)
    out.hosts.push_back(listener.listen.host);
  // Another address leads to a listener on loopback through a proxy or a tunnel.
  for (const auto& listener : listeners)
    if (!listener.advertise.host.empty()) out.hosts.push_back(listener.advertise.host);
  return out;
}

} // namespace pessoa::node
