#include "tools/dev/guardian/proxied_connection.hpp"

#include <cerrno>
#include <netinet/tcp.h>
#include <sys/socket.h>

namespace pessoa::dev {

namespace {

// Of one direction; above it the sender has to wait. Bytes that are delayed count as in flight, at up to 1 MiB a millisecond.
size_t proxy_queue_bytes_max(std::optional<std::chrono::microseconds> delay) {
  constexpr int64_t buffered_mib = 4;
  constexpr int64_t in_flight_mib_max = 64;
  const int64_t in_flight_mib = delay ? *delay / std::chrono::milliseconds{1} : 0;
  return static_cast<size_t>(buffered_mib + std::min(in_flight_mib, in_flight_mib_max)) << 20U;
}

void send_without_delay(int socket) {
  const int on = 1;
  ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

} // namespace

proxied_connection::proxied_connection(program::owned_descriptor accepted, int caller, int node,
                                       const sockaddr_in& node_address, std::unique_ptr<ack_watcher> watcher)
    : sides_{side{std::move(accepted), caller}, side{program::owned_descriptor{}, node}},
      node_address_(node_address), watcher_(std::move(watcher)) {
  send_without_delay(sides_[caller_side].socket.get());
}

void proxied_connection::prepare(const traffic_rules& rules, std::vector<pollfd>& waits,
                                 clock::time_point& wake) const {
  for (const size_t at : {caller_side, node_side}) {
    const auto &own = sides_[at], &other = sides_[1 - at];
    const bool has_room = own.queued_bytes < proxy_queue_bytes_max(rules.delay(own.place, other.place));
    short events = !own.ended && has_room ? POLLIN : 0;
    const auto delay = rules.delay(other.place, own.place);
    if (delay && !own.socket) wake = clock::time_point{}; // to dial
    if (delay && !other.queue.empty()) {
      if (const auto due = other.queue.front().arrived + *delay; due > clock::now())
        wake = std::min(wake, due);
      else
        events |= POLLOUT;
    }
    // A broken socket is reported whatever the events are, so one that is not waited for is left out.
    waits.push_back({events != 0 ? own.socket.get() : -1, events, 0});
  }
}

bool proxied_connection::advance(const traffic_rules& rules, const pollfd* polled) {
  for (const size_t at : {caller_side, node_side})
    if ((polled[at].events & POLLIN) != 0 && (polled[at].revents & ~POLLOUT) != 0) receive(at, rules);
  auto& [caller, node] = sides_;
  if (!node.socket) {
    // A caller that gives up during a cut has never reached the node.
    if (!rules.delay(caller.place, node.place)) return !caller.ended;
    dial();
    if (!node.socket) return false;
  }
  if (!deliver(caller_side, rules) || !deliver(node_side, rules)) return false;
  return !(caller.ended && node.ended && caller.queue.empty() && node.queue.empty());
}

void proxied_connection::dial() {
  auto& node = sides_[node_side];
  node.socket = program::owned_descriptor{::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
  send_without_delay(node.socket.get());
  if (::connect(node.socket.get(), reinterpret_cast<const sockaddr*>(&node_address_), sizeof node_address_)
          != 0
      && errno != EINPROGRESS)
    end(node, true);
}

void proxied_connection::receive(size_t from, const traffic_rules& rules) {
  auto& source = sides_[from];
  char buffer[64 << 10];
  const auto count = ::recv(source.socket.get(), buffer, sizeof buffer, 0);
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) return;
  if (count <= 0) {
    if (from == node_side) enqueue(source, source.partial);
    return end(source, count < 0);
  }
  const std::string_view data{buffer, static_cast<size_t>(count)};
  if (!watcher_ || from == caller_side) enqueue(source, data);
  if (watcher_) watch(from, data, rules);
}

// Requests have gone on already. Answers are passed on whole, or not at all.
void proxied_connection::watch(size_t from, std::string_view data, const traffic_rules& rules) {
  auto& source = sides_[from];
  source.partial += data;
  std::string_view rest = source.partial;
  auto size = watcher_->message_size(as_bytes(rest));
  for (; size && *size <= rest.size(); size = watcher_->message_size(as_bytes(rest))) {
    const auto message = rest.substr(0, *size);
    rest.remove_prefix(*size);
    if (from == caller_side)
      watcher_->on_request(as_bytes(message));
    else if (rules.drop_ack(source.place, watcher_->on_answer(as_bytes(message))))
      return end(source, true);
    else
      enqueue(source, message);
  }
  source.partial.erase(0, source.partial.size() - rest.size());
  if (size) return;
  // Another protocol: the node says so itself.
  watcher_.reset();
  enqueue(sides_[node_side], std::exchange(sides_[node_side].partial, {}));
}

bool proxied_connection::deliver(size_t from, const traffic_rules& rules) {
  auto &source = sides_[from], &destination = sides_[1 - from];
  const auto delay = rules.delay(source.place, destination.place);
  while (delay && !source.queue.empty() && source.queue.front().arrived + *delay <= clock::now()) {
    auto& next = source.queue.front();
    if (next.data.empty()) {
      if (source.aborted) return false;
      ::shutdown(destination.socket.get(), SHUT_WR);
    } else {
      const auto count = ::send(destination.socket.get(), next.data.data() + next.sent,
                                next.data.size() - next.sent, MSG_NOSIGNAL);
      if (count < 0 && (errno == EAGAIN || errno == EINTR)) break;
      if (count < 0) { // the destination is gone, which the other direction will report
        source.queue.clear();
        source.ended = true;
        break;
      }
      next.sent += static_cast<size_t>(count);
      if (next.sent < next.data.size()) break;
    }
    source.queued_bytes -= next.data.size();
    source.queue.pop_front();
  }
  return true;
}

void proxied_connection::enqueue(side& from, std::string_view data) {
  if (data.empty() || from.ended) return;
  from.queue.push_back({clock::now(), std::string{data}});
  from.queued_bytes += data.size();
}

void proxied_connection::end(side& from, bool aborted) {
  from.queue.push_back({clock::now(), {}});
  from.ended = true;
  from.aborted = aborted;
}

} // namespace pessoa::dev
