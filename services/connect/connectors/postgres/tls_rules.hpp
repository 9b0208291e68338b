// How a connection to PostgreSQL is protected. libpq's own default verifies nothing, and falls back to plain text.
#pragma once

#include <map>
#include <string>
#include <string_view>

namespace pessoa::connect {

using pg_options = std::map<std::string, std::string>; // by libpq's keywords

// The options that make libpq verify the server, or none if it may do as it is told: if the URL has an sslmode, or if every host is on
// this machine. `in_effect` also has those of libpq's variables, its service files and its defaults.
pg_options verifying_options(const pg_options& in_effect, bool url_has_sslmode);

// The file with the system's authorities, if `in_effect` verifies the host's name, and libpq would have no other. Otherwise empty.
std::string find_system_authorities(const pg_options& in_effect);

// For libpq's report of a failed connection. Empty unless the server lacks TLS, or could not be verified.
std::string remedy_for_tls(std::string_view report);

} // namespace pessoa::connect
