#include "node/settings/settings_values.hpp"

#include "schema/base/units.hpp"
#include "schema/topic_config.hpp"

#include <charconv>

namespace pessoa::node {

namespace {

error bad(std::string message) { return {ec::invalid_argument, std::move(message)}; }

} // namespace

result<uint64_t> parse_count(std::string_view text, uint64_t min, uint64_t max) {
  uint64_t value = 0;
  auto parsed = std::from_chars(text.data(), text.data() + text.size(), value);
  if (parsed.ec != std::errc{} || parsed.ptr != text.data() + text.size() || text.empty())
    return bad("not a whole number");
  if (value < min || value > max)
    return bad("not between " + std::to_string(min) + " and " + std::to_string(max));
  return value;
}

result<uint64_t> parse_bytes(std::string_view text, uint64_t min, uint64_t max) {
  PESSOA_TRY(const auto bytes, parse_size(text));
  const auto value = static_cast<uint64_t>(bytes);
  if (value < min || value > max) return bad("out of its range");
  return value;
}

result<duration> parse_duration(std::string_view text, duration min, duration max) {
  PESSOA_TRY(const auto count, parse_milliseconds(text));
  const std::chrono::milliseconds span{count};
  // Ten years and more do not fit into nanoseconds for long.
  if (span > std::chrono::days{3660}) return bad("too long");
  const duration value = span;
  if (value < min || value > max) return bad("out of its range");
  return value;
}

result<std::string> parse_host(std::string_view text) {
  if (text.starts_with('[') && text.ends_with(']') && text.size() > 2) text = text.substr(1, text.size() - 2);
  if (!is_host(text)) return bad("not a host name or address");
  // One colon is a port that has no place here; an IPv6 address has at least two.
  if (auto colon = text.find(':');
      colon != std::string_view::npos && text.find(':', colon + 1) == std::string_view::npos)
    return bad("expected a host without a port");
  return std::string{text};
}

result<std::vector<std::string>> parse_hosts(std::string_view text) {
  std::vector<std::string> out;
  if (text.empty()) return out;
  while (true) {
    const auto comma = text.find(',');
    PESSOA_TRY(auto one, parse_host(text.substr(0, comma)));
    out.push_back(std::move(one));
    if (comma == std::string_view::npos) return out;
    text.remove_prefix(comma + 1);
  }
}

namespace {
// An address to connect to.
result<host_port> parse_reachable(std::string_view text) {
  PESSOA_TRY(auto address, parse_host_port(text));
  if (address.port == 0) return bad(pessoa::quoted(text) + " has port 0, to which no client can connect");
  return address;
}
} // namespace

result<host_port> parse_advertised(std::string_view text) {
  if (auto host = parse_host(text)) return host_port{std::move(*host), 0};
  return parse_reachable(text);
}

result<std::vector<host_port>> parse_addresses(std::string_view text) {
  std::vector<host_port> out;
  while (true) {
    auto comma = text.find(',');
    PESSOA_TRY(auto one, parse_reachable(text.substr(0, comma)));
    out.push_back(std::move(one));
    if (comma == std::string_view::npos) return out;
    text.remove_prefix(comma + 1);
  }
}

} // namespace pessoa::node
