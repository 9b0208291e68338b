#include "schema/tls/tls_endpoint.hpp"

#include "schema/base/bytes.hpp"
#include "schema/error_reasons.hpp"
#include "schema/files/small_file.hpp"
#include "schema/seams/transport_failure.hpp"
#include "schema/tls/certificates.hpp"
#include "schema/tls/tls_stream.hpp"

namespace pessoa::tls {

struct endpoint::contexts {
  context_ptr cluster; // between holders of the secret
  context_ptr general; // of a node for clients, or of a client without the secret
  std::string authorities;
  int64_t expiry = 0;
  std::chrono::system_clock::time_point made_at = std::chrono::system_clock::now();
};

namespace {

constexpr kj::byte handshake_record = 0x16;
constexpr std::chrono::hours renewal_interval{24};

result<context_ptr> make_context(const credential* own, const std::vector<certificate_ptr>& trusted,
                                 int verification) {
  const context_ptr out{SSL_CTX_new(TLS_method()), SSL_CTX_free};
  auto* context = out.get();
  if (context == nullptr) return error{ec::invalid_config, "OpenSSL cannot start: " + last_reason()};
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET | SSL_OP_NO_COMPRESSION
                                   | SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
  SSL_CTX_set_ciphersuites(context,
                           "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256");
  SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20");
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_max_cert_list(context, 32L << 10U);
  SSL_CTX_set_verify(context, verification, tls_stream::note_verdict);
  trust_authorities(context, trusted);
  // As in Java's trust stores, an issuing authority needs no root, which would admit its siblings too.
  if (!trusted.empty()) X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
  if (own == nullptr) return out;
  bool taken = SSL_CTX_use_certificate(context, own->chain.front().get()) == 1
               && SSL_CTX_use_PrivateKey(context, own->key.get()) == 1;
  for (size_t i = 1; i < own->chain.size(); ++i)
    taken = taken && SSL_CTX_add1_chain_cert(context, own->chain[i].get()) == 1;
  if (!taken)
    return error{ec::invalid_config, "the certificate " + subject_of(own->chain.front().get())
                                         + " cannot be used: " + last_reason()};
  return out;
}

int select_context(SSL* session, int* /*alert*/, void* cluster) {
  const char* name = SSL_get_servername(session, TLSEXT_NAMETYPE_host_name);
  if (name == nullptr || std::string_view{name} != cluster_server_name) return SSL_TLSEXT_ERR_OK;
  SSL_set_SSL_CTX(session, static_cast<SSL_CTX*>(cluster));
  SSL_set_verify(session, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, tls_stream::note_verdict);
  return SSL_TLSEXT_ERR_OK;
}

result<std::shared_ptr<const endpoint::contexts>> make_contexts(const endpoint_settings& settings) {
  auto out = std::make_shared<endpoint::contexts>();
  std::optional<credential> shown;
  if (settings.secret) {
    std::vector<certificate_ptr> authorities;
    for (const auto& key : settings.secret->keys()) {
      auto authority = derive_authority(key);
      if (!shown) shown = issue_certificate(authority, settings.hosts);
      out->authorities += to_pem(authority.chain.front().get());
      authorities.push_back(std::move(authority.chain.front()));
    }
    PESSOA_TRY(out->cluster, make_context(shown ? &*shown : nullptr, authorities,
                                          SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT));
    if (!settings.accepts) return {std::move(out)};
  }
  if (!settings.certificate.origin.empty()) {
    PESSOA_TRY(shown,
               parse_credential(settings.certificate.text, settings.key.text, settings.certificate.origin));
    out->authorities.clear();
  }
  std::vector<certificate_ptr> trusted;
  if (!settings.authorities.origin.empty()) {
    PESSOA_TRY(trusted, parse_certificates(settings.authorities.text, settings.authorities.origin));
  }
  PESSOA_TRY(out->general,
             make_context(shown ? &*shown : nullptr, trusted,
                          settings.accepts && trusted.empty() ? SSL_VERIFY_NONE : SSL_VERIFY_PEER));
  if (shown) out->expiry = expiry_of(shown->chain.front().get());
  if (!settings.accepts && trusted.empty()) SSL_CTX_set_default_verify_paths(out->general.get());
  if (settings.accepts) {
    SSL_CTX_set_tlsext_servername_callback(out->general.get(), select_context);
    SSL_CTX_set_tlsext_servername_arg(out->general.get(), out->cluster.get());
  }
  return {std::move(out)};
}

kj::Promise<acceptor::connection> shake_hands(acceptor::connection accepted,
                                              const std::shared_ptr<const endpoint::contexts>& with) {
  session_ptr session{SSL_new(with->general.get())};
  if (session) SSL_set_accept_state(session.get());
  auto stream = kj::heap<tls_stream>(kj::mv(accepted.stream), std::move(session));
  auto* secured = stream->session();
  auto done = stream->handshake();
  accepted.stream = kj::mv(stream);
  return done.then([accepted = kj::mv(accepted), secured, with]() mutable {
    accepted.encrypted = true;
    auto* certificate = SSL_get0_peer_certificate(secured);
    if (certificate == nullptr || SSL_get_verify_result(secured) != X509_V_OK) return kj::mv(accepted);
    accepted.holds_secret = SSL_get_SSL_CTX(secured) == with->cluster.get();
    if (!accepted.holds_secret) accepted.subject = subject_of(certificate);
    return kj::mv(accepted);
  });
}

} // namespace

result<pem_text> read_pem_file(const std::string& path) {
  auto text = read_text_file(path);
  if (!text) return error{ec::invalid_config, text.error().message};
  return pem_text{path, std::move(*text)};
}

result<std::shared_ptr<endpoint>> endpoint::make(endpoint_settings settings) {
  auto out = std::make_shared<endpoint>();
  PESSOA_CHECK(out->replace(std::move(settings)));
  return out;
}

result<void> endpoint::replace(endpoint_settings settings) {
  PESSOA_ASSERT(settings.secret || !settings.accepts);
  PESSOA_TRY(auto made, make_contexts(settings));
  const std::lock_guard lock{mutex_};
  settings_ = std::move(settings);
  contexts_ = std::move(made);
  return {};
}

// Also after the clock was set back.
std::shared_ptr<const endpoint::contexts> endpoint::current() {
  const std::lock_guard lock{mutex_};
  if (settings_.secret
      && std::chrono::abs(std::chrono::system_clock::now() - contexts_->made_at) >= renewal_interval)
    if (auto renewed = make_contexts(settings_)) contexts_ = std::move(*renewed);
  return contexts_;
}

std::string endpoint::authorities() { return current()->authorities; }
int64_t endpoint::expiry() { return current()->expiry; }

kj::Promise<acceptor::connection> endpoint::accept(acceptor::connection accepted) {
  auto first = kj::heap<kj::byte>();
  auto reading = accepted.stream->tryRead(first.get(), 1, 1);
  return reading.then([accepted = kj::mv(accepted), first = kj::mv(first),
                       with = current()](size_t count) mutable -> kj::Promise<acceptor::connection> {
    if (count == 0)
      return kj::Exception{kj::Exception::Type::DISCONNECTED, __FILE__, __LINE__,
                           kj::str("closed before its first byte")};
    accepted.stream = with_first_byte(kj::mv(accepted.stream), *first);
    if (*first != handshake_record) return kj::mv(accepted);
    return shake_hands(kj::mv(accepted), with);
  });
}

kj::Promise<kj::Own<kj::AsyncIoStream>> endpoint::connect(kj::Own<kj::AsyncIoStream> stream,
                                                          const std::string& host) {
  const auto with = current();
  auto secured = kj::heap<tls_stream>(
      kj::mv(stream), session_ptr{SSL_new((with->cluster ? with->cluster : with->general).get())});
  auto* session = secured->session();
  std::string name = with->cluster ? cluster_server_name : host;
  SSL_set_connect_state(session);
  const bool is_address = X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(session), name.c_str()) == 1;
  if (!is_address
      && (name.empty() || SSL_set1_host(session, name.c_str()) != 1
          || SSL_ctrl(session, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data()) != 1))
    return transport_failure(kj::Exception::Type::FAILED,
                             std::string{tls_error_prefix} + "this is no host name",
                             error_reason::tls_refused);
  auto done = secured->handshake();
  return done.then(
      [secured = kj::mv(secured)]() mutable -> kj::Own<kj::AsyncIoStream> { return kj::mv(secured); });
}

} // namespace pessoa::tls
