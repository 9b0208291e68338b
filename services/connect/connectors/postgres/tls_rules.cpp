#include "services/connect/connectors/postgres/tls_rules.hpp"

#include "schema/base/text.hpp"
#include "schema/host_port.hpp"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <unistd.h>

namespace pessoa::connect {

namespace {

// libpq knows this value of sslrootcert only from version 16 on.
constexpr std::string_view system_authorities = "system";

std::string option_value(const pg_options& options, const std::string& name) {
  const auto found = options.find(name);
  return found == options.end() ? "" : found->second;
}

// Without a host, libpq uses its default Unix socket.
bool is_on_this_machine(const std::string& host) {
  return host.empty() || host.starts_with('/') || host.starts_with('@') || is_loopback_host(host);
}

// libpq dials an entry of hostaddr, or else the entry of host at its place.
bool stays_on_this_machine(const pg_options& options) {
  auto dialled = split_at(option_value(options, "host"), ',');
  const auto addresses = split_at(option_value(options, "hostaddr"), ',');
  dialled.resize(std::max(dialled.size(), addresses.size()));
  for (size_t i = 0; i < addresses.size(); ++i)
    if (!addresses[i].empty()) dialled[i] = addresses[i];
  return std::ranges::all_of(dialled, is_on_this_machine);
}

std::string environment_value(const char* name) {
  const char* value = std::getenv(name);
  return value != nullptr ? value : "";
}

bool file_exists(const std::string& path) { return ::access(path.c_str(), F_OK) == 0; }

} // namespace

pg_options verifying_options(const pg_options& in_effect, bool url_has_sslmode) {
  if (url_has_sslmode) return {};
  if (stays_on_this_machine(in_effect) && option_value(in_effect, "sslrootcert") != system_authorities)
    return {};
  pg_options out{{"sslmode", "verify-full"}};
  // With a Kerberos ticket, libpq would skip TLS whatever sslmode says.
  if (option_value(in_effect, "gssencmode") == "prefer") out["gssencmode"] = "disable";
  // The certificate is compared only with host.
  if (option_value(in_effect, "host").empty()) out["host"] = option_value(in_effect, "hostaddr");
  return out;
}

std::string find_system_authorities(const pg_options& in_effect) {
  // Of Debian, Red Hat, SUSE and Alpine.
  constexpr std::array bundles{"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
                               "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"};
  const auto named = option_value(in_effect, "sslrootcert");
  const bool wants_them = named.empty() ? !file_exists(environment_value("HOME") + "/.postgresql/root.crt")
                                        : named == system_authorities;
  // Anybody can get a certificate from a public authority, so only the name in it proves something.
  if (!wants_them || option_value(in_effect, "sslmode") != "verify-full") return {};
  if (auto chosen = environment_value("SSL_CERT_FILE"); !chosen.empty()) return chosen;
  const auto found = std::ranges::find_if(bundles, file_exists);
  return found == bundles.end() ? "" : *found;
}

// These failures have no code. libpq's texts are English, because our programs set no locale.
std::string remedy_for_tls(std::string_view report) {
  const auto says = [report](std::string_view words) { return report.find(words) != report.npos; };
  if (says("server does not support SSL"))
    return "turn on ssl in the server, and give its authority as ca_file unless that is a public one; or put "
           "sslmode=disable into url, and so let the network read the login and the rows";
  if (says("certificate verify failed") || says("does not match host name") || says("root certificate file")
      || says("from server certificate"))
    return "use the name that the server's certificate has, and give its authority as ca_file; or leave out "
           "ca_file and put sslmode=require into url, and so trust any server at that address";
  return {};
}

} // namespace pessoa::connect
