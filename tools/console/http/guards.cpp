#include "tools/console/http/guards.hpp"

#include "schema/base/text.hpp"
#include "schema/host_port.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>

namespace pessoa::console {

namespace {

// Empty unless it is HOST or HOST:PORT.
std::string host_in(const std::string& authority) {
  auto parsed = parse_host_port(authority);
  if (!parsed) parsed = parse_host_port(authority + ":80");
  return parsed ? lower_case(parsed->host) : "";
}

// Any port will do: a tunnel changes it, and DNS rebinding needs a foreign name.
bool is_own_host(const request& head, const served_names& names) {
  const auto host = host_in(head.header("host"));
  return !host.empty()
         && (host == "localhost" || host == "127.0.0.1" || host == "::1"
             || host == host_in(head.local_address) || (names.published && host == names.published->host)
             || std::ranges::count(names.allowed_hosts, host) > 0);
}

bool is_own_origin(const request& head, const std::optional<public_url>& published) {
  if (!head.headers.contains("origin")) // not a browser
    return !head.headers.contains("sec-fetch-site") || head.header("sec-fetch-site") == "same-origin";
  const auto origin = lower_case(head.header("origin"));
  if (published && origin == (published->https ? "https://" : "http://") + published->authority) return true;
  const auto host = lower_case(head.header("host"));
  if (published && host == published->authority) return false; // the same name with the other scheme
  return origin == (head.encrypted ? "https://" : "http://") + host;
}

} // namespace

result<public_url> parse_public_url(const std::string& text) {
  const auto url = lower_case(text);
  const bool https = url.starts_with("https://");
  auto authority = https ? url.substr(8) : url.starts_with("http://") ? url.substr(7) : "";
  if (authority.ends_with('/')) authority.pop_back();
  if (authority.ends_with(https ? ":443" : ":80")) authority.erase(authority.rfind(':'));
  if (host_in(authority).empty())
    return error{ec::invalid_argument,
                 pessoa::quoted(text) + " is not a URL without a path, such as https://console.example.com"};
  return public_url{https, authority, host_in(authority)};
}

result<void> allow_hosts(served_names& names, const std::string& list) {
  for (const auto& name : split_at(list, ',')) {
    // An IPv6 address may come with or without its brackets.
    const bool is_bare_ipv6 = std::ranges::count(name, ':') > 1 && !name.starts_with('[');
    const auto parsed = parse_host_port((is_bare_ipv6 ? '[' + name + ']' : name) + ":80");
    if (!parsed)
      return error{ec::invalid_argument, pessoa::quoted(name)
                                             + " is not a host name: give names without a scheme, a port or "
                                               "a wildcard, such as console,console.example.com"};
    names.allowed_hosts.push_back(lower_case(parsed->host));
  }
  return {};
}

result<void> allow_origins(served_names& names, const std::string& list) {
  for (const auto& text : split_at(list, ',')) {
    PESSOA_TRY(const auto url, parse_public_url(text));
    names.allowed_origins.push_back((url.https ? "https://" : "http://") + url.authority);
  }
  return {};
}

bool served_names::allows_origin_of(const request& head) const {
  return std::ranges::contains(allowed_origins, head.header("origin"));
}

std::optional<response> check_caller(const request& head, const served_names& names,
                                     const service_profile& service) {
  if (!is_own_host(head, names))
    return error_response(
        421, ec::denied, "this " + service.name + " is not served as " + pessoa::quoted(head.header("host")),
        "use localhost or its address, or start it with --allowed-hosts NAME or --public-url URL");
  if (head.method == "GET" || head.method == "HEAD") return std::nullopt;
  if (!is_own_origin(head, names.published) && !names.allows_origin_of(head))
    return error_response(
        403, ec::denied, "a page of " + pessoa::quoted(head.header("origin")) + " may change nothing here",
        "open the " + service.name + "'s own pages; behind a proxy, start it with --public-url");
  // A preflight gets no consent.
  const auto type = head.media_type();
  if (service.body_types.empty() || std::ranges::count(service.body_types, type) > 0
      || (type.empty() && head.body_bytes == 0U))
    return std::nullopt;
  std::string others;
  for (const auto each : service.body_types)
    if (each != "application/json")
      others.append(each == service.body_types.back() ? " or " : ", ").append(each);
  return error_response(415, ec::invalid_argument, "the body has the type " + pessoa::quoted(type),
                        "send application/json (curl --json)" + others);
}

} // namespace pessoa::console
