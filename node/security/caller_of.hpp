// The identity of a new connection, from its listener and its handshake.
#pragma once

#include "api/caller.hpp"
#include "node/stream/listener_security.hpp"

namespace pessoa::node {

inline api::caller caller_of(api::client_protocol protocol, const acceptor::connection& accepted,
                             const listener_security& listener) {
  using enum api::login_state;
  api::caller out{protocol, accepted.peer};
  if (!listener.transport) return out;
  out.listener = listener.name;
  out.encrypted = accepted.encrypted;
  out.lacks_tls = !accepted.encrypted && listener.admits != listener_security::admission::plaintext_too;
  out.login = accepted.holds_secret       ? secret
              : !accepted.subject.empty() ? certificate
              : listener.allows_anonymous ? anonymous
                                          : required;
  if (out.login == secret) out.principal = "Cluster:secret";
  if (out.login == certificate) out.principal = "User:" + accepted.subject;
  return out;
}

} // namespace pessoa::node
