#include "node/peer/peer_metrics.hpp"

namespace pessoa::node {

metric_handles peer_metrics(metrics_registry& registry, const peer_links& links) {
  auto read = [&links](auto what) {
    return [&links, what] { return static_cast<double>(links.now().*what); };
  };
  auto gauge = [&](const char* name, const char* help, auto what) {
    return registry.gauge(name, help, {}, read(what));
  };
  auto counter = [&](const char* name, const char* help, auto what, const metric_labels& labels = {}) {
    return registry.counter(name, help, labels, read(what));
  };
  using f = peer_links_figures;
  const char* bytes = "Bytes sent and received between nodes.";
  const char* messages = "Messages sent and received between nodes.";
  return {
      gauge("pessoa_peers_known", "Other nodes whose address this node knows.", &f::known),
      gauge("pessoa_peers_up", "Other nodes with a working link.", &f::up),
      gauge("pessoa_peer_queue_bytes", "Bytes queued for other nodes.", &f::queued_bytes),
      counter("pessoa_peer_link_renewals_total", "Reconnects to nodes that had not restarted.", &f::renewals),
      counter("pessoa_peer_refused_total", "Connections to the peer port that were refused.", &f::refused),
      counter("pessoa_peer_dropped_total", "Messages dropped because their node was not connected.",
              &f::dropped),
      counter("pessoa_peer_bytes_total", bytes, &f::bytes_sent, {{"direction", "out"}}),
      counter("pessoa_peer_bytes_total", bytes, &f::bytes_received, {{"direction", "in"}}),
      counter("pessoa_peer_messages_total", messages, &f::messages_sent, {{"direction", "out"}}),
      counter("pessoa_peer_messages_total", messages, &f::messages_received, {{"direction", "in"}}),
  };
}

} // namespace pessoa::node
