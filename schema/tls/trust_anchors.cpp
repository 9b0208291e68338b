#include "schema/tls/trust_anchors.hpp"

#include "schema/tls/certificates.hpp"

#include <openssl/pem.h>

namespace pessoa::tls {

std::optional<std::string> mark_as_anchors(const pem_text& authorities) {
  const auto parsed = parse_certificates(authorities.text, authorities.origin);
  if (!parsed) return std::nullopt;
  const bio_ptr out{BIO_new(BIO_s_mem())};
  for (const auto& each : *parsed) {
    if ((X509_get_extension_flags(each.get()) & EXFLAG_SS) != 0) continue;
    X509_add1_trust_object(each.get(), OBJ_nid2obj(NID_server_auth));
    PEM_write_bio_X509_AUX(out.get(), each.get());
  }
  ERR_clear_error();
  const auto marked = text_in(out.get());
  // Of two equal certificates, OpenSSL keeps the first.
  return marked.empty() ? std::nullopt : std::optional{marked + authorities.text};
}

} // namespace pessoa::tls
