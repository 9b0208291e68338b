// Finds certificates that a node can load, but with which its clients cannot connect or log in.
#pragma once

#include "schema/tls/tls_endpoint.hpp"

namespace pessoa::tls {

// For the certificate that a node shows to clients, which dial `hosts`.
std::vector<std::string> check_server_certificate(const pem_text& chain,
                                                  const std::vector<std::string>& hosts);
std::vector<std::string> check_client_authorities(const pem_text& authorities);

} // namespace pessoa::tls
