#include "services/mirror/source/source_tls.hpp"

#include "schema/base/bytes.hpp"
#include "schema/base/joined.hpp"
#include "schema/tls/certificates.hpp"

#include <openssl/pem.h>
#include <openssl/pkcs12.h>

namespace pessoa::mirror {

namespace {

constexpr std::string_view pem_dashes = "-----", pem_begin = "-----BEGIN ", pem_end = "-----END ";

bool is_pem(const key_material& material) { return material.data.find(pem_begin) != std::string::npos; }

// A value that is continued over several lines of a properties file has lost its line ends.
std::string with_pem_lines(std::string_view text) {
  std::string out;
  for (auto begin = text.find(pem_begin); begin != text.npos; begin = text.find(pem_begin)) {
    text.remove_prefix(begin);
    const auto label_end = text.find(pem_dashes, pem_begin.size());
    const auto end = text.find(pem_end, label_end);
    if (end == text.npos || end < label_end + pem_dashes.size()) return out.append(text);
    const auto label = text.substr(pem_begin.size(), label_end - pem_begin.size());
    auto body = std::string{text.substr(0, end).substr(label_end + pem_dashes.size())};
    // An encrypted key of the traditional kind has headers.
    if (body.find(':') == body.npos) {
      std::erase_if(body, [](char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; });
      std::string lines = "\n";
      for (size_t at = 0; at < body.size(); at += 64)
        lines += body.substr(at, 64) + '\n';
      body = std::move(lines);
    }
    out += joined(pem_begin, label, pem_dashes, body, pem_end, label, pem_dashes, '\n');
    text.remove_prefix(end + pem_end.size());
  }
  return out;
}

result<tls::credential> read_pkcs12(const key_material& store, const std::string& password,
                                    std::string_view property) {
  if (store.data.starts_with("\xfe\xed\xfe\xed") || store.data.starts_with("\xce\xce\xce\xce"))
    return error{ec::invalid_config,
                 store.origin
                     + " is in Java's own format JKS: convert it with 'keytool -importkeystore "
                       "-srckeystore FILE -destkeystore NEW.p12 -deststoretype PKCS12'"};
  const auto* data = as_bytes(store.data).data();
  const tls::owned<PKCS12, PKCS12_free> parsed{
      d2i_PKCS12(nullptr, &data, static_cast<long>(store.data.size()))};
  if (!parsed) return error{ec::invalid_config, store.origin + " is neither PEM nor PKCS12"};
  EVP_PKEY* key = nullptr;
  X509* own = nullptr;
  STACK_OF(X509)* others = nullptr;
  ERR_clear_error();
  if (PKCS12_parse(parsed.get(), password.c_str(), &key, &own, &others) != 1) {
    if (ERR_GET_REASON(ERR_peek_last_error()) == PKCS12_R_MAC_VERIFY_FAILURE)
      return error{ec::invalid_config, joined(property, " is not the password of ", store.origin)};
    return error{ec::invalid_config,
                 joined(store.origin, " cannot be decrypted (", tls::last_reason(),
                        "): convert it to PEM with 'openssl pkcs12 -legacy -in FILE -out NEW.pem'")};
  }
  tls::credential out{{}, tls::key_ptr{key}};
  if (own != nullptr) out.chain.emplace_back(own);
  while (auto* next = sk_X509_shift(others))
    out.chain.emplace_back(next);
  sk_X509_free(others);
  if (out.chain.empty()) return error{ec::invalid_config, store.origin + " has no certificate"};
  return out;
}

result<std::vector<tls::certificate_ptr>> read_authorities(const source_tls_settings& settings) {
  const auto& store = settings.authorities;
  if (is_pem(store)) return tls::parse_certificates(with_pem_lines(store.data), store.origin);
  PESSOA_TRY(auto content, read_pkcs12(store, settings.authorities_password, "ssl.truststore.password"));
  return std::move(content.chain);
}

result<tls::credential> read_own_credential(const source_tls_settings& settings) {
  if (!is_pem(settings.certificate))
    return read_pkcs12(settings.certificate, settings.store_password, "ssl.keystore.password");
  tls::credential out;
  PESSOA_TRY(out.chain,
             tls::parse_certificates(with_pem_lines(settings.certificate.data), settings.certificate.origin));
  const auto pem = with_pem_lines(settings.key.data);
  const tls::bio_ptr in{BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size()))};
  auto password = settings.key_password;
  out.key.reset(PEM_read_bio_PrivateKey(in.get(), nullptr, nullptr, password.data()));
  if (!out.key)
    return error{ec::invalid_config,
                 settings.key.origin + " has no private key in PEM, or ssl.key.password is not its password"};
  return out;
}

} // namespace

result<tls::context_ptr> make_source_context(const source_tls_settings& settings) {
  const tls::context_ptr out{SSL_CTX_new(TLS_client_method()), SSL_CTX_free};
  auto* context = out.get();
  if (context == nullptr) return error{ec::invalid_config, "OpenSSL cannot start: " + tls::last_reason()};
  SSL_CTX_set_min_proto_version(context, settings.allows_tls12 ? TLS1_2_VERSION : TLS1_3_VERSION);
  SSL_CTX_set_max_proto_version(context, settings.allows_tls13 ? TLS1_3_VERSION : TLS1_2_VERSION);
  // Kafka's frames have lengths, so an end without TLS's notice cuts nothing off unseen.
  SSL_CTX_set_options(context,
                      SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  if (settings.authorities.origin.empty()) {
    SSL_CTX_set_default_verify_paths(context);
  } else {
    PESSOA_TRY(const auto trusted, read_authorities(settings));
    tls::trust_authorities(context, trusted);
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
  }
  if (settings.certificate.origin.empty()) return out;
  PESSOA_TRY(const auto own, read_own_credential(settings));
  ERR_clear_error();
  bool taken =
      SSL_CTX_use_cert_and_key(context, own.chain.front().get(), own.key.get(), nullptr, 1) == 1 && own.key;
  for (size_t i = 1; taken && i < own.chain.size(); ++i)
    taken = SSL_CTX_add1_chain_cert(context, own.chain[i].get()) == 1;
  if (!taken)
    return error{ec::invalid_config,
                 joined("the first certificate of ", settings.certificate.origin,
                        " cannot be used with this key: ", own.key ? tls::last_reason() : "there is none")};
  return out;
}

} // namespace pessoa::mirror
