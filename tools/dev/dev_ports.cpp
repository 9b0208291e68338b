#include "tools/dev/dev_ports.hpp"

#include "services/program/files.hpp"

#include <arpa/inet.h>
#include <charconv>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

namespace pessoa::dev {

namespace {

constexpr uint16_t clients_port = 18880, peers_port = 18881, http_port = 18882, kafka_port = 9092;
constexpr int ports_per_node = 10; // node k has the defaults + 10 * (k - 1)
constexpr int stride = 100;        // between one choice and the next: room for ten nodes

bool is_free(uint16_t port) {
  int probe = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (probe < 0) return false;
  int on = 1; // as the node does: old connections are no obstacle
  ::setsockopt(probe, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  sockaddr_in at{};
  at.sin_family = AF_INET;
  at.sin_port = htons(port);
  at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  bool free = ::bind(probe, reinterpret_cast<sockaddr*>(&at), sizeof at) == 0 && ::listen(probe, 1) == 0;
  ::close(probe);
  return free;
}

uint16_t port_of(const std::string& address) {
  uint16_t port = 0;
  auto colon = address.rfind(':');
  if (colon != std::string::npos)
    std::from_chars(address.data() + colon + 1, address.data() + address.size(), port);
  return port;
}

void add_ports(const dev_node& node, std::set<uint16_t>& out) {
  out.insert(port_of(node.at.rpc));
  for (auto* address : {&node.at.peer, &node.at.kafka, &node.at.http})
    if (*address) out.insert(port_of(**address));
}

} // namespace

uint16_t outgoing_ports_begin() {
  uint16_t first = 0;
  if (auto text = program::read_file("/proc/sys/net/ipv4/ip_local_port_range"))
    std::from_chars(text->data(), text->data() + text->size(), first);
  return first > 1024 ? first : 32768;
}

uint16_t choose_port(uint16_t wanted, const std::set<uint16_t>& spoken_for, unsigned turn) {
  auto good = [&](int port) {
    return spoken_for.count(static_cast<uint16_t>(port)) == 0 && is_free(static_cast<uint16_t>(port));
  };
  if (good(wanted)) return wanted;
  auto steps = (outgoing_ports_begin() - 1 - wanted) / stride;
  for (int i = 0; i < steps; ++i)
    if (int port =
            wanted
            + stride
                  * (1 + static_cast<int>((static_cast<unsigned>(i) + turn) % static_cast<unsigned>(steps)));
        good(port))
      return static_cast<uint16_t>(port);
  return 0;
}

std::set<uint16_t> ports_of_others(const program::profile_store& store, const dev_cluster& cluster,
                                   const dev_node& node) {
  std::set<uint16_t> out;
  for (auto& other : cluster.nodes)
    if (other.id != node.id) add_ports(other, out);
  for (auto& name : store.names()) {
    if (name == cluster.name) continue;
    auto found = load_dev_cluster(store, name);
    if (!found) continue; // another kind of profile
    for (auto& other : found->nodes)
      add_ports(other, out);
  }
  out.erase(0);
  return out;
}

void choose_ports(program::console& term, const dev_cluster& cluster, dev_node& node, unsigned turn) {
  auto taken = ports_of_others(program::profile_store{term.env()}, cluster, node);
  auto choose = [&](std::string& address, uint16_t first, std::string_view what) {
    auto had = port_of(address);
    auto wanted = static_cast<uint16_t>(first + ports_per_node * (node.place() - 1));
    auto port = had != 0 && is_free(had) ? had : choose_port(wanted, taken, turn);
    if (port != wanted && port != had)
      term.warn("port " + std::to_string(had != 0 ? had : wanted) + " is taken: node "
                + std::to_string(node.id) + " gets "
                + (port == 0 ? std::string{"another"} : std::to_string(port)) + " for " + std::string{what});
    taken.insert(port);
    address = "127.0.0.1:" + std::to_string(port);
  };
  auto choose_also = [&](std::optional<std::string>& address, uint16_t first, std::string_view what) {
    if (!address) address.emplace();
    choose(*address, first, what);
  };
  choose(node.at.rpc, clients_port, "clients");
  choose_also(node.at.peer, peers_port, "other nodes");
  choose_also(node.at.kafka, kafka_port, "Kafka");
  choose_also(node.at.http, http_port, "HTTP");
}

} // namespace pessoa::dev
