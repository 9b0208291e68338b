#include "services/mirror/source/source_socket.hpp"

#include "schema/base/joined.hpp"
#include "services/mirror/source/source_errors.hpp"

#include <algorithm>
#include <array>
#include <climits>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <system_error>

namespace pessoa::mirror {

source_interrupt::source_interrupt() : event_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  PESSOA_ASSERT(event_.get() >= 0, errno);
}

void source_interrupt::raise() { ::eventfd_write(event_.get(), 1); }

client::result<bool> source_interrupt::wait(int descriptor, short events, source_deadline deadline) const {
  for (;;) {
    std::array<pollfd, 2> watched{{{event_.get(), POLLIN, 0}, {descriptor, events, 0}}};
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - source_clock::now()).count();
    const int ready =
        ::poll(watched.data(), watched.size(), static_cast<int>(std::clamp<int64_t>(left, 0, INT_MAX)));
    if (watched[0].revents != 0) return source_error(ec::shutting_down, "reading the source was interrupted");
    if (ready >= 0 || errno != EINTR) return ready > 0;
  }
}

client::result<void> source_socket::connect(source_deadline deadline) {
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int status =
          ::getaddrinfo(address_.host.c_str(), std::to_string(address_.port).c_str(), &wanted, &found);
      status != 0)
    return source_error(ec::disconnected, joined("cannot look up ", name(), ": ", ::gai_strerror(status)));
  const tls::owned<addrinfo, ::freeaddrinfo> addresses{found};
  int reason = 0;
  for (const auto* at = found; at != nullptr; at = at->ai_next) {
    descriptor_ =
        program::owned_descriptor{::socket(at->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
    reason = descriptor_ && ::connect(descriptor_.get(), at->ai_addr, at->ai_addrlen) == 0 ? 0 : errno;
    if (reason == EINPROGRESS) {
      // An address that stays silent leaves time for the next one.
      const auto limit = at->ai_next == nullptr ? deadline : deadline - (deadline - source_clock::now()) / 2;
      PESSOA_TRY(const bool has_ended, interrupt_.wait(descriptor_.get(), POLLOUT, limit));
      socklen_t size = sizeof reason;
      if (!has_ended || ::getsockopt(descriptor_.get(), SOL_SOCKET, SO_ERROR, &reason, &size) != 0)
        reason = ETIMEDOUT;
    }
    if (reason != 0) continue;
    const int on = 1;
    ::setsockopt(descriptor_.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    return {};
  }
  return source_error(ec::disconnected,
                      joined("cannot connect to ", name(), ": ", std::generic_category().message(reason)));
}

client::result<void> source_socket::start_tls(SSL_CTX* context, bool checks_host_name,
                                              source_deadline deadline) {
  session_.reset(SSL_new(context));
  auto* session = session_.get();
  bool is_set = session != nullptr && SSL_set_fd(session, descriptor_.get()) == 1;
  auto host = address_.host;
  const tls::owned<ASN1_OCTET_STRING, ASN1_OCTET_STRING_free> number{a2i_IPADDRESS(host.c_str())};
  if (is_set && !number)
    is_set = SSL_ctrl(session, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, host.data()) == 1;
  if (is_set && checks_host_name)
    is_set = (number ? X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(session), host.c_str())
                     : SSL_set1_host(session, host.c_str()))
             == 1;
  if (!is_set)
    return source_error(ec::invalid_config,
                        joined("cannot start TLS with ", name(), ": ", tls::last_reason()));
  for (;;) {
    ERR_clear_error();
    const int status = SSL_connect(session);
    if (status == 1) return {};
    const auto waited = wait_to_repeat(status, POLLIN, deadline);
    if (!waited && waited.error().code == ec::disconnected)
      return source_error(ec::disconnected, waited.error().message + " during the TLS handshake",
                          "if this listener has no TLS, change security.protocol in --from-config");
    PESSOA_CHECK(waited);
  }
}

client::result<void> source_socket::write(byte_view data, source_deadline deadline) {
  while (!data.empty()) {
    ERR_clear_error();
    const long count = session_ ? SSL_write(session_.get(), data.data(), static_cast<int>(data.size()))
                                : ::send(descriptor_.get(), data.data(), data.size(), MSG_NOSIGNAL);
    if (count > 0)
      data = data.subspan(static_cast<size_t>(count));
    else
      PESSOA_CHECK(wait_to_repeat(count, POLLOUT, deadline));
  }
  return {};
}

client::result<void> source_socket::read(std::span<uint8_t> into, source_deadline deadline) {
  while (!into.empty()) {
    ERR_clear_error();
    const long count = session_ ? SSL_read(session_.get(), into.data(), static_cast<int>(into.size()))
                                : ::recv(descriptor_.get(), into.data(), into.size(), 0);
    if (count > 0)
      into = into.subspan(static_cast<size_t>(count));
    else
      PESSOA_CHECK(wait_to_repeat(count, POLLIN, deadline));
  }
  return {};
}

bool source_socket::is_quiet() const {
  const auto has_input = interrupt_.wait(descriptor_.get(), POLLIN, source_clock::now());
  return has_input && !*has_input;
}

client::result<void> source_socket::wait_for(short events, source_deadline deadline) const {
  PESSOA_TRY(const bool is_ready, interrupt_.wait(descriptor_.get(), events, deadline));
  if (is_ready) return {};
  return source_error(ec::timed_out, name() + " has not answered in time");
}

client::result<void> source_socket::wait_to_repeat(long status, short events,
                                                   source_deadline deadline) const {
  if (session_) {
    const int need = SSL_get_error(session_.get(), static_cast<int>(status));
    if (need == SSL_ERROR_WANT_READ) return wait_for(POLLIN, deadline);
    if (need == SSL_ERROR_WANT_WRITE) return wait_for(POLLOUT, deadline);
    if (need == SSL_ERROR_SSL) return tls_failure();
  } else if (status < 0 && (errno == EAGAIN || errno == EINTR)) {
    return wait_for(events, deadline);
  }
  return source_error(ec::disconnected, name() + " has closed the connection");
}

client::error source_socket::tls_failure() const {
  const int code = ERR_GET_REASON(ERR_peek_error());
  const auto reason = tls::last_reason();
  if (const auto verdict = SSL_get_verify_result(session_.get()); verdict != X509_V_OK)
    return source_error(
        ec::invalid_config,
        joined("the certificate of ", name(), " is not accepted: ", X509_verify_cert_error_string(verdict)),
        verdict == X509_V_ERR_HOSTNAME_MISMATCH || verdict == X509_V_ERR_IP_ADDRESS_MISMATCH
            ? "use a name that the certificate has, or name the brokers' own authority and leave "
              "ssl.endpoint.identification.algorithm empty in --from-config"
            : "name the authority that has issued it in ssl.truststore.location of --from-config");
  if (code == SSL_R_WRONG_VERSION_NUMBER)
    return source_error(ec::wrong_protocol, name() + " does not speak TLS");
  // Java also sends alerts when a broker closes its connections.
  constexpr std::array refusals{SSL_AD_HANDSHAKE_FAILURE,
                                SSL_AD_NO_CERTIFICATE,
                                SSL_AD_BAD_CERTIFICATE,
                                SSL_AD_UNSUPPORTED_CERTIFICATE,
                                SSL_AD_CERTIFICATE_REVOKED,
                                SSL_AD_CERTIFICATE_EXPIRED,
                                SSL_AD_CERTIFICATE_UNKNOWN,
                                SSL_AD_UNKNOWN_CA,
                                SSL_AD_PROTOCOL_VERSION,
                                SSL_AD_CERTIFICATE_UNOBTAINABLE,
                                SSL_AD_BAD_CERTIFICATE_STATUS_RESPONSE,
                                SSL_AD_BAD_CERTIFICATE_HASH_VALUE,
                                SSL_AD_CERTIFICATE_REQUIRED};
  if (std::count(refusals.begin(), refusals.end(), code - SSL_AD_REASON_OFFSET) > 0)
    return source_error(ec::denied, joined(name(), " refuses this client: ", reason),
                        "check the client's certificate and the TLS versions in --from-config");
  return source_error(ec::disconnected, joined("TLS with ", name(), " has failed: ", reason));
}

} // namespace pessoa::mirror
