// HOST:PORT, the address of a listener.
#pragma once

#include "schema/base/result.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace pessoa {

struct host_port {
  std::string host; // a name or an IP address, without brackets
  uint16_t port = 0;
  friend bool operator==(const host_port&, const host_port&) = default;
};
std::string to_string(const host_port& address); // "127.0.0.1:18880", "[::1]:18880"

// "HOST:PORT", "[IPV6]:PORT". Error: invalid_argument, quoting the text.
result<host_port> parse_host_port(std::string_view text);

// Whether this may be a host's name or IP address, without brackets. Looks nothing up.
bool is_host(std::string_view text);

// Whether this is localhost or a loopback address, with or without brackets. Looks nothing up.
bool is_loopback_host(std::string_view host);

} // namespace pessoa
