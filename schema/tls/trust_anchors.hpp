// For libraries that use OpenSSL, and accept only a self-signed certificate of a CA file as the end of a chain.
#pragma once

#include "schema/tls/tls_endpoint.hpp"

namespace pessoa::tls {

// The text of a CA file in which each certificate is explicitly trusted for servers, and so a trust anchor.
// None if all are self-signed, or if the text is not PEM.
std::optional<std::string> mark_as_anchors(const pem_text& authorities);

} // namespace pessoa::tls
