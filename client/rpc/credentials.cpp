#include "client/rpc/credentials.hpp"

#include "schema/tls/tls_endpoint.hpp"

namespace pessoa::client {

namespace {

// From the file of the first setting, else from the text of the second.
result<tls::pem_text> pem_setting(const settings& given, const char* location, const char* text = nullptr) {
  if (const auto path = given.get(location).value(); !path.empty()) {
    PESSOA_TRY(auto read, tls::read_pem_file(path));
    return read;
  }
  const auto inline_text = text != nullptr ? given.get(text).value() : "";
  return inline_text.empty() ? tls::pem_text{} : tls::pem_text{text, inline_text};
}

// A file of settings has one line for each value. PEM has no backslash of its own.
void restore_line_breaks(std::string& pem) {
  for (auto at = pem.find("\\n"); at != std::string::npos; at = pem.find("\\n", at))
    pem.replace(at, 2, 1, '\n');
}

} // namespace

result<std::string> credentials::read_token() const {
  constexpr std::string_view blanks = " \t\r\n";
  PESSOA_TRY(auto file, tls::read_pem_file(token_file));
  auto& text = file.text;
  text.erase(text.find_last_not_of(blanks) + 1).erase(0, text.find_first_not_of(blanks));
  if (text.empty()) return error{ec::invalid_config, token_file + " has no token"};
  return std::move(text);
}

result<credentials> load_credentials(const settings& given) {
  credentials out{nullptr, "", given.get("sasl.username").value(), given.get("sasl.password").value()};
  const auto protocol = given.get("security.protocol").value();
  tls::endpoint_settings endpoint;
  PESSOA_TRY(const auto secret, pem_setting(given, "cluster.secret.file", "cluster.secret"));
  PESSOA_TRY(endpoint.authorities, pem_setting(given, "ssl.ca.location", "ssl.ca.pem"));
  if (endpoint.authorities.origin == "ssl.ca.pem") restore_line_breaks(endpoint.authorities.text);
  PESSOA_TRY(endpoint.certificate, pem_setting(given, "ssl.certificate.location"));
  PESSOA_TRY(endpoint.key, pem_setting(given, "ssl.key.location"));
  const bool has_user = !out.user.empty() || !out.password.empty();
  if (!secret.origin.empty()) {
    if (has_user || !endpoint.certificate.origin.empty())
      return {ec::invalid_config, "both the cluster's secret and a user are given: use one of them"};
    PESSOA_TRY(endpoint.secret, cluster_secret::parse(secret.text, secret.origin));
  } else if (const auto file = given.get("sasl.oauthbearer.token.file").value();
             !file.empty() || given.get("sasl.mechanism").value() == "OAUTHBEARER") {
    if (protocol != "sasl_ssl" || file.empty() || has_user)
      return {
          ec::invalid_config,
          "OAUTHBEARER needs security.protocol=sasl_ssl and sasl.oauthbearer.token.file, and no password"};
    out.token_file = file;
    PESSOA_CHECK(out.read_token());
  } else if (protocol == "sasl_ssl") {
    if (out.user.empty() || out.password.empty())
      return {ec::invalid_config, "security.protocol=sasl_ssl needs sasl.username and sasl.password"};
    out.mechanism = given.get("sasl.mechanism").value();
  } else if (has_user) {
    return {ec::invalid_config, "sasl.username and sasl.password need security.protocol=sasl_ssl"};
  } else if (protocol == "plaintext") {
    if (endpoint.authorities.origin.empty() && endpoint.certificate.origin.empty()) return out;
    return {ec::invalid_config, "the ssl settings need security.protocol=ssl or sasl_ssl"};
  }
  if (endpoint.certificate.origin.empty() != endpoint.key.origin.empty())
    return {ec::invalid_config, "ssl.certificate.location and ssl.key.location go together: set both"};
  PESSOA_TRY(out.transport, tls::endpoint::make(std::move(endpoint)));
  return out;
}

} // namespace pessoa::client
