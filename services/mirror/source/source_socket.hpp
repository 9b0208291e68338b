// A blocking connection to a broker, with or without TLS. Each wait has a deadline, and another thread can end it.
#pragma once

#include "pessoa/error.hpp"
#include "schema/base/bytes.hpp"
#include "schema/host_port.hpp"
#include "schema/tls/openssl_objects.hpp"
#include "services/program/descriptor.hpp"

#include <chrono>

namespace pessoa::mirror {

using source_clock = std::chrono::steady_clock;
using source_deadline = source_clock::time_point;

// Once raised, it ends all waits with shutting_down.
class source_interrupt {
public:
  source_interrupt();

  void raise();
  // Whether the descriptor has one of poll()'s events before the deadline. With -1 it only waits.
  client::result<bool> wait(int descriptor, short events, source_deadline deadline) const;

private:
  program::owned_descriptor event_;
};

class source_socket {
public:
  source_socket(host_port address, const source_interrupt& interrupt)
      : address_(std::move(address)), interrupt_(interrupt) {}

  // Only the resolver's own timeout bounds looking the name up.
  client::result<void> connect(source_deadline deadline);
  client::result<void> start_tls(SSL_CTX* context, bool checks_host_name, source_deadline deadline);

  client::result<void> write(byte_view data, source_deadline deadline);
  client::result<void> read(std::span<uint8_t> into, source_deadline deadline);
  // Between requests: false if the broker has closed it.
  [[nodiscard]] bool is_quiet() const;

  [[nodiscard]] std::string name() const { return "the source's broker at " + to_string(address_); }

private:
  client::result<void> wait_for(short events, source_deadline deadline) const;
  // After a call that has moved no byte: waits until it can be repeated.
  client::result<void> wait_to_repeat(long status, short events, source_deadline deadline) const;
  [[nodiscard]] client::error tls_failure() const;

  host_port address_;
  const source_interrupt& interrupt_;
  program::owned_descriptor descriptor_;
  tls::session_ptr session_;
};

} // namespace pessoa::mirror
