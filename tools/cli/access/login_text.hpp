// The settings with which a client logs in, in that client's own format.
#pragma once

#include "pessoa/cluster.hpp"
#include "services/program/console.hpp"

namespace pessoa::cli {

enum class client_family : uint8_t { profile, librdkafka, java };
result<client_family> parse_client_family(const std::string& text);

// Addresses, TLS and mechanism. The text contains `authorities`. librdkafka's format can hold them only as a comment, so
// for that family they are also written to a file beside the profiles; a failure of that is a warning.
std::string connection_text(program::console& term, client_family family, const client::cluster_info& cluster,
                            const std::string& authorities);
// Error: invalid_argument, if the client would not read the name and the password back unchanged.
result<std::string> password_text(client_family family, const std::string& user, const std::string& password);

} // namespace pessoa::cli
