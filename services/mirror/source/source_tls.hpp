// OpenSSL's context for connections to the source, from certificates and keys in PEM or PKCS12.
#pragma once

#include "schema/tls/openssl_objects.hpp"
#include "services/mirror/source/source_settings.hpp"

namespace pessoa::mirror {

// Errors: invalid_config.
result<tls::context_ptr> make_source_context(const source_tls_settings& settings);

} // namespace pessoa::mirror
