// Which connections a listener takes. While its transport allows plain text it takes all, and closes the others when that ends.
#pragma once

#include "schema/seams/transport_security.hpp"

#include <functional>

namespace pessoa::node {

struct listener_security {
  enum class admission : uint8_t { plaintext_too, encrypted, secret_holders };

  std::shared_ptr<transport_security> transport; // null: the cluster is open, and the rest does not count
  admission admits = admission::encrypted;
  bool allows_anonymous = false;
  std::string name = {}; // for the audit log
  // A connection was refused, or its handshake has failed. On the listener's loops; may be empty.
  std::function<void(const std::string& peer, const error& why)> on_denied = {};
};

// From the first byte to the end of the login: so long, and so much in one message.
inline constexpr duration secured_login_deadline = std::chrono::seconds{10};
inline constexpr size_t secured_login_bytes_max = 64U << 10U;

} // namespace pessoa::node
