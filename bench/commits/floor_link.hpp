// One end of a TCP connection of the floor. Records flow one way, and positions of eight bytes confirm them.
#pragma once

#include "bench/commits/checked.hpp"
#include "bench/commits/floor_ring.hpp"

#include <sys/socket.h>

namespace pessoa::bench {

class floor_link {
public:
  explicit floor_link(int descriptor) : socket(descriptor) {}

  // With MSG_DONTWAIT, it stops when the socket is full.
  void send_records(const floor_ring& ring, int64_t end, int flags = MSG_DONTWAIT) {
    while (transferred < end) {
      const auto part = ring.range(transferred, end);
      const auto size = send(socket, part.data(), part.size(), flags | MSG_NOSIGNAL);
      if (size < 0 && errno == EAGAIN) return;
      transferred += checked(size, "send");
    }
  }
  void receive_records(floor_ring& ring, int64_t end) {
    while (readable && transferred < end)
      transferred += receive(ring.range(transferred, end));
  }

  void confirm(int64_t position) {
    if (position <= confirmed) return;
    confirmed = position;
    checked(send(socket, &position, sizeof position, MSG_NOSIGNAL), "send");
  }
  void receive_confirmations() {
    std::array<uint8_t, 64 * sizeof confirmed> positions;
    while (readable)
      if (const auto size = receive(positions); size >= 8)
        confirmed = load_le<int64_t>(positions.data() + size - 8);
  }

  int socket;
  bool readable = false;   // set by the caller after a poll
  int64_t transferred = 0; // the end of the records sent or received
  int64_t confirmed = 0;

private:
  // A short read has emptied the socket, which saves the call that would fail with EAGAIN.
  int64_t receive(std::span<uint8_t> into) {
    const auto size = recv(socket, into.data(), into.size(), MSG_DONTWAIT);
    if (size == 0) throw std::runtime_error("a node has ended");
    readable = size == std::ssize(into);
    return size < 0 && errno == EAGAIN ? 0 : checked(size, "recv");
  }
};

} // namespace pessoa::bench
