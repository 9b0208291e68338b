// The bare client of a Kafka listener: one blocking socket, frames out and in.
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/base/endian.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdexcept>
#include <string>
#include <sys/socket.h>
#include <unistd.h>
#include <vector>

namespace pessoa::bench {

class kafka_wire {
public:
  explicit kafka_wire(const std::string& address) {
    auto colon = address.rfind(':');
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_port = htons(static_cast<uint16_t>(std::stoi(address.substr(colon + 1))));
    if (inet_pton(AF_INET, address.substr(0, colon).c_str(), &at.sin_addr) != 1)
      throw std::runtime_error("not an address: " + address);
    socket_ = socket(AF_INET, SOCK_STREAM, 0);
    if (socket_ < 0 || connect(socket_, reinterpret_cast<sockaddr*>(&at), sizeof at) != 0)
      throw std::runtime_error("cannot connect to " + address);
    int on = 1;
    setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  }
  ~kafka_wire() { close(socket_); }
  kafka_wire(const kafka_wire&) = delete;
  kafka_wire& operator=(const kafka_wire&) = delete;

  [[nodiscard]] int descriptor() const { return socket_; }
  void send(const std::vector<uint8_t>& message) {
    for (size_t sent = 0; sent < message.size();) {
      auto n = write(socket_, message.data() + sent, message.size() - sent);
      if (n <= 0) throw std::runtime_error("the node closed the connection");
      sent += static_cast<size_t>(n);
    }
  }
  // The next frame, without its length. Each has memory of its own that nothing has touched: a vector would clear it.
  bytes receive() {
    auto size = next_size(256u << 20);
    std::shared_ptr<uint8_t[]> frame{new uint8_t[size]};
    fill(frame.get(), size);
    return {frame, byte_view{frame.get(), size}};
  }
  // The same into a buffer that the caller uses again.
  byte_view receive_into(std::span<uint8_t> buffer) {
    auto size = next_size(buffer.size());
    fill(buffer.data(), size);
    return buffer.first(size);
  }

private:
  size_t next_size(size_t size_max) {
    uint8_t length[4];
    fill(length, sizeof length);
    auto size = static_cast<size_t>(load_be<uint32_t>(length));
    if (size > size_max) throw std::runtime_error("a frame of " + std::to_string(size) + " bytes");
    return size;
  }
  void fill(uint8_t* into, size_t count) {
    for (size_t have = 0; have < count;) {
      auto n = read(socket_, into + have, count - have);
      if (n <= 0) throw std::runtime_error("the node closed the connection");
      have += static_cast<size_t>(n);
    }
  }
  int socket_ = -1;
};

} // namespace pessoa::bench
