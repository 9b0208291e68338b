// The cluster's certificate authority, which each holder of the secret derives alike, and certificates in PEM.
#pragma once

#include "schema/base/result.hpp"
#include "schema/tls/openssl_objects.hpp"

#include <vector>

namespace pessoa::tls {

// Holders of the secret ask for this name, and their certificates have it.
inline constexpr const char* cluster_server_name = "cluster.pessoa.invalid";

struct credential {
  std::vector<certificate_ptr> chain; // its own first
  key_ptr key;
};

// The same key and name from the same secret, on every machine.
credential derive_authority(const std::string& secret_key);
// For 30 days and from yesterday on, with a new key, for these names and addresses.
credential issue_certificate(const credential& authority, const std::vector<std::string>& hosts);

// Errors: invalid_config, which names `origin`.
result<std::vector<certificate_ptr>> parse_certificates(const std::string& pem, const std::string& origin);
result<credential> parse_credential(const std::string& chain_pem, const std::string& key_pem,
                                    const std::string& origin);

// Adds them to the context's store. Any thread may then verify against them.
void trust_authorities(SSL_CTX* context, const std::vector<certificate_ptr>& authorities);

std::string to_pem(X509* certificate);
std::string subject_of(X509* certificate);
int64_t expiry_of(X509* certificate); // seconds since 1970

} // namespace pessoa::tls
