// Texts to values, for the settings table. Each refuses what it does not understand whole. Errors:
// invalid_argument.
#pragma once

#include "node/settings/settings.hpp"

namespace pessoa::node {

result<uint64_t> parse_count(std::string_view text, uint64_t min, uint64_t max); // decimal digits
result<uint64_t> parse_bytes(std::string_view text, uint64_t min,
                             uint64_t max); // 512, 64KiB, 256MiB, 1GiB, 1TiB
result<duration> parse_duration(std::string_view text, duration min, duration max); // 250ms, 10s, 5m, 2h, 7d
result<std::string> parse_host(std::string_view text);                 // a name or an address, no port
result<std::vector<std::string>> parse_hosts(std::string_view text);   // comma-separated; may be empty
result<host_port> parse_advertised(std::string_view text);             // HOST[:PORT]; without a port it is 0
result<std::vector<host_port>> parse_addresses(std::string_view text); // comma-separated, at least one

} // namespace pessoa::node
