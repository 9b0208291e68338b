// Which connections a listener takes.
#pragma once

#include "schema/seams/transport_security.hpp"

namespace pessoa::node {

struct listener_security {
  enum class admission : uint8_t { plaintext_too, encrypted, secret_holders };

  std::shared_ptr<transport_security> transport; // null: the cluster is open, and the rest does not count
  admission admits = admission::encrypted;
  bool allows_anonymous = false;
};

// From the first byte to the end of the login: so long, and so much in one message.
inline constexpr duration secured_login_deadline = std::chrono::seconds{10};
inline constexpr size_t secured_login_bytes_max = 64U << 10U;

} // namespace pessoa::node
