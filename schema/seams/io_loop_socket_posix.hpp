// The sockets of the operating system, below KJ: for functions that kj 0.9.2 lacks (a listening socket that
// several loops share, errno in errors, keep-alive). Used by io_loop_posix.cpp alone.
#pragma once

#include "schema/seams/io_loop.hpp"

#include <kj/io.h>

#include <sys/socket.h>
#include <vector>

namespace pessoa {

struct socket_address {
  sockaddr_storage is{};
  socklen_t length = 0;
};
// Asks the system for the addresses of a host, which may take long if it is a name. `flags`: as getaddrinfo(3) has them.
result<std::vector<socket_address>> find_addresses(const std::string& host, uint16_t port, int flags);

// Throws a kj::Exception when there is no descriptor left.
kj::AutoCloseFd duplicate_socket(int fd);

// One listening socket. Loops accept from duplicates of its descriptor, so that each can watch it in its own
// epoll set and the socket closes when all are gone.
class listening_socket_posix final : public listening_socket {
public:
  static result<std::shared_ptr<listening_socket>> open(const std::string& host, uint16_t port);

  ~listening_socket_posix() noexcept override {}
  [[nodiscard]] uint16_t port() const override { return port_; }
  [[nodiscard]] std::string address() const override { return address_; }
  [[nodiscard]] kj::AutoCloseFd duplicate() const { return duplicate_socket(fd_.get()); }

private:
  listening_socket_posix(kj::AutoCloseFd fd, std::string address, uint16_t port)
      : fd_(kj::mv(fd)), address_(std::move(address)), port_(port) {}
  kj::AutoCloseFd fd_;
  std::string address_;
  uint16_t port_;
};

// "127.0.0.1:18880", "[::1]:18880"; an IPv4 address that came in through a dual-stack socket is shown as
// IPv4.
std::string address_text(const sockaddr* address, socklen_t length);
// Of our end of a connection; "unknown" when it has gone already.
std::string local_address_text(int fd);

// No delay for small writes; a peer that is gone is noticed within about a minute while the connection is idle. With bytes
// under way the owner's deadlines decide: TCP's own timeout would also end peers that are alive and read slowly.
void set_connection_options(int fd);

// The failures of accept() by the loop's reaction.
enum class accept_failure { none_waiting, that_connection, out_of_resources, socket_broken };
accept_failure judge_accept_errno(int number);

} // namespace pessoa
