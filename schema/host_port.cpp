#include "schema/host_port.hpp"

#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>
#include <charconv>

namespace pessoa {

namespace {
constexpr size_t host_bytes_max = 253; // of a DNS name

// A resolver takes any other spelling for a name, or for an octal number.
bool is_decimal_octet(const std::string& text) {
  uint8_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return std::to_string(number) == text;
}
} // namespace

std::string to_string(const host_port& address) {
  bool v6 = address.host.find(':') != std::string::npos;
  return (v6 ? "[" + address.host + "]" : address.host) + ":" + std::to_string(address.port);
}

result<host_port> parse_host_port(std::string_view text) {
  auto refuse = [&](const std::string& why) -> result<host_port> {
    return {ec::invalid_argument, pessoa::quoted(text) + " is not HOST:PORT: " + why};
  };
  if (const auto scheme = text.find("://"); scheme != std::string_view::npos)
    return refuse("leave out " + pessoa::quoted(text.substr(0, scheme + 3)));
  std::string_view host, port;
  if (text.starts_with('[')) {
    auto end = text.find(']');
    if (end == std::string_view::npos) return refuse("']' is missing");
    host = text.substr(1, end - 1);
    port = text.substr(end + 1);
    if (!port.starts_with(':')) return refuse("the port is missing");
    port.remove_prefix(1);
  } else {
    auto colon = text.rfind(':');
    const bool is_number = !text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos;
    if (colon == std::string_view::npos && !is_number) return refuse("the port is missing");
    host = is_number ? "" : text.substr(0, colon);
    port = is_number ? text : text.substr(colon + 1);
    if (host.find(':') != std::string_view::npos)
      return refuse("an IPv6 address needs brackets, as in [::1]:18880");
  }
  if (!host.empty() && !is_host(host)) return refuse("the host is neither a name nor an IP address");
  uint16_t number = 0;
  auto [end, problem] = std::from_chars(port.data(), port.data() + port.size(), number);
  if (port.empty() || problem != std::errc{} || end != port.data() + port.size())
    return refuse("the port is not a number from 0 to 65535");
  if (host.empty())
    return refuse("the host is missing, as in 127.0.0.1:" + std::to_string(number)
                  + "; the host 0.0.0.0 listens on all interfaces");
  return host_port{std::string{host}, number};
}

bool is_host(std::string_view text) {
  const bool v6 = text.find(':') != std::string_view::npos;
  auto allowed = [v6](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '-'
           || c == '_' || (v6 && (c == ':' || c == '%')); // fe80::1%eth0
  };
  return !text.empty() && text.size() <= host_bytes_max && std::all_of(text.begin(), text.end(), allowed);
}

bool is_loopback_host(std::string_view host) {
  constexpr std::string_view mapped_ipv4 = "::ffff:";
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  const auto name = lower_case(host);
  if (name == "localhost" || name == "::1") return true;
  const auto parts = split_at(host.substr(name.starts_with(mapped_ipv4) ? mapped_ipv4.size() : 0), '.');
  return parts.size() == 4 && parts.front() == "127" && std::ranges::all_of(parts, is_decimal_octet);
}

} // namespace pessoa
