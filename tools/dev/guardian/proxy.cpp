#include "tools/dev/guardian/proxy.hpp"

#include "schema/host_port.hpp"

#include <arpa/inet.h>
#include <cerrno>
#include <cstring>
#include <sys/eventfd.h>
#include <sys/socket.h>

namespace pessoa::dev {

namespace {

constexpr uint32_t source_network = 0x7f4e0000, place_mask = 0xffff; // 127.78.0.0/16

int place_of_caller(const sockaddr_in& caller) {
  const uint32_t address = ntohl(caller.sin_addr.s_addr);
  return (address & ~place_mask) == source_network ? static_cast<int>(address & place_mask) : 0;
}

// Replaces a port 0 by the one that it got.
result<program::owned_descriptor> listen_on_loopback(uint16_t& port) {
  program::owned_descriptor made{::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
  const int on = 1;
  ::setsockopt(made.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  sockaddr_in address{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
  socklen_t size = sizeof address;
  auto* generic = reinterpret_cast<sockaddr*>(&address);
  if (::bind(made.get(), generic, size) != 0 || ::listen(made.get(), SOMAXCONN) != 0
      || ::getsockname(made.get(), generic, &size) != 0)
    return error{ec::address_in_use,
                 "cannot listen on 127.0.0.1:" + std::to_string(port) + ": " + std::strerror(errno)};
  port = ntohs(address.sin_port);
  return made;
}

} // namespace

uint32_t source_address_of(int place) { return htonl(source_network | static_cast<uint32_t>(place)); }

proxy::proxy() : wake_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)), thread_([this] { run(); }) {}

proxy::~proxy() {
  {
    std::lock_guard lock{mutex_};
    stopping_ = true;
  }
  wake();
  thread_.join();
}

result<void> proxy::open(int place, node_addresses& at, bool is_plaintext) {
  close(place);
  std::vector<listener> opened;
  const auto add = [&](std::string& address, watcher_factory watch) -> result<void> {
    PESSOA_TRY(auto where, parse_host_port(address));
    PESSOA_TRY(auto socket, listen_on_loopback(where.port));
    opened.push_back({std::move(socket), where.port, is_plaintext ? watch : nullptr});
    address = to_string(where);
    return {};
  };
  if (!at.peer) at.peer = any_loopback_port;
  PESSOA_CHECK(add(at.rpc, watch_rpc_acks));
  PESSOA_CHECK(add(*at.peer, nullptr));
  if (at.kafka) PESSOA_CHECK(add(*at.kafka, watch_kafka_acks));
  std::lock_guard lock{mutex_};
  listeners_[place] = std::move(opened);
  wake();
  return {};
}

void proxy::close(int place) {
  std::lock_guard lock{mutex_};
  // Closing alone would leave the port open until the thread's poll() returns.
  for (auto& each : listeners_[place])
    ::shutdown(each.socket.get(), SHUT_RDWR);
  listeners_.erase(place);
  wake();
}

void proxy::set_rules(traffic_rules rules) {
  std::lock_guard lock{mutex_};
  rules.distance = rules_.distance;
  rules_ = std::move(rules);
  wake();
}

void proxy::set_distance(site_distance distance) {
  const std::lock_guard lock{mutex_};
  rules_.distance = distance;
}

void proxy::wake() const { ::eventfd_write(wake_.get(), 1); }

void proxy::run() {
  using clock = proxied_connection::clock;
  std::vector<pollfd> waits;
  std::unique_lock lock{mutex_};
  while (!stopping_) {
    waits.clear();
    auto due = clock::now() + std::chrono::hours{1};
    for (auto& connection : connections_)
      connection.prepare(rules_, waits, due);
    const auto first_listener = static_cast<ptrdiff_t>(waits.size());
    for (auto& [place, ports] : listeners_)
      for (auto& each : ports)
        waits.push_back({each.socket.get(), POLLIN, 0});
    waits.push_back({wake_.get(), POLLIN, 0});
    const std::chrono::nanoseconds left = std::max(due - clock::now(), clock::duration{0});
    const timespec timeout{left / std::chrono::seconds{1}, (left % std::chrono::seconds{1}).count()};

    lock.unlock();
    (void)::ppoll(waits.data(), waits.size(), &timeout, nullptr);
    eventfd_t wakes = 0;
    if (waits.back().revents != 0) ::eventfd_read(wake_.get(), &wakes);
    lock.lock();

    const auto* polled = waits.data();
    for (auto at = connections_.begin(); at != connections_.end(); polled += 2)
      at = at->advance(rules_, polled) ? std::next(at) : connections_.erase(at);
    // The listeners may have changed meanwhile, so all are tried.
    if (std::any_of(waits.begin() + first_listener, waits.end(),
                    [](auto& wait) { return wait.revents != 0; }))
      for (auto& [place, ports] : listeners_)
        for (auto& each : ports)
          accept_from(place, each);
  }
}

void proxy::accept_from(int place, const listener& at) {
  sockaddr_in from{};
  socklen_t size = sizeof from;
  program::owned_descriptor accepted{
      ::accept4(at.socket.get(), reinterpret_cast<sockaddr*>(&from), &size, SOCK_NONBLOCK | SOCK_CLOEXEC)};
  if (!accepted) return;
  const int caller = place_of_caller(from);
  const sockaddr_in node{AF_INET, htons(at.port), {::inet_addr(hidden_host)}, {}};
  // An acknowledgement that a node relays is dropped on its way to the client, not twice.
  connections_.emplace_back(std::move(accepted), caller, place, node,
                            caller == 0 && at.watch != nullptr ? at.watch() : nullptr);
}

} // namespace pessoa::dev
