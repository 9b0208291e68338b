// The settings with which a client logs in, in that client's own format.
#pragma once

#include "pessoa/cluster.hpp"
#include "services/common/program/console.hpp"

namespace pessoa::cli {

enum class client_family : uint8_t { profile, librdkafka, java };
result<client_family> parse_client_family(const std::string& text);

// Addresses, TLS and mechanism. Writes `authorities` to a file beside the profiles, for clients that need a path.
result<std::string> connection_text(client_family family, const client::cluster_info& cluster,
                                    const std::string& authorities, const environment& env);
// Error: invalid_argument, if the client would not read the name and the password back unchanged.
result<std::string> password_text(client_family family, const std::string& user, const std::string& password);

} // namespace pessoa::cli
