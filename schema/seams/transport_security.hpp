// What stands between a socket and its protocol on a secured cluster. TLS implements it (schema/tls/).
#pragma once

#include "schema/host_port.hpp"
#include "schema/seams/io_loop.hpp"

namespace pessoa {

// For any thread. A handshake that fails rejects as FAILED, with a description that begins with tls_error_prefix.
class transport_security {
public:
  virtual ~transport_security() = default;
  // Fills in who the peer is. One that does not begin with TLS comes back unencrypted, with all its bytes.
  virtual kj::Promise<acceptor::connection> accept(acceptor::connection accepted) = 0;
  virtual kj::Promise<kj::Own<kj::AsyncIoStream>> connect(kj::Own<kj::AsyncIoStream> stream,
                                                          const std::string& host) = 0;
};

inline constexpr std::string_view tls_error_prefix = "TLS: ";

// One side does not accept the other, so trying again does not help.
inline bool is_tls_refusal(const kj::Exception& e) {
  const std::string_view text = e.getDescription().cStr();
  return text.starts_with(tls_error_prefix)
         && (e.getType() == kj::Exception::Type::FAILED || text.find("does not accept") != text.npos);
}

// As io_loop::connect(), and then the handshake within `timeout` again. Without `security`, in plain text.
inline kj::Promise<kj::Own<kj::AsyncIoStream>>
connect_securely(io_loop& loop, const std::shared_ptr<transport_security>& security, const host_port& to,
                 duration timeout) {
  auto connecting = loop.connect(to.host, to.port, timeout);
  if (!security) return connecting;
  return connecting.then([&loop, security, host = to.host, timeout](kj::Own<kj::AsyncIoStream> stream) {
    auto late = loop.timer()
                    .afterDelay(timeout.count() * kj::NANOSECONDS)
                    .then([]() -> kj::Promise<kj::Own<kj::AsyncIoStream>> {
                      return kj::Exception{kj::Exception::Type::DISCONNECTED, __FILE__, __LINE__,
                                           kj::str("no answer to the TLS handshake")};
                    });
    return security->connect(kj::mv(stream), host).exclusiveJoin(kj::mv(late));
  });
}

} // namespace pessoa
