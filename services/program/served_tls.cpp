#include "services/program/served_tls.hpp"

#include "schema/base/printable.hpp"
#include "schema/base/units.hpp"
#include "schema/tls/tls_endpoint.hpp"

namespace pessoa::program {

void add_served_tls(const command& to, served_tls& into, const std::string& about_insecure) {
  to.add_text("--tls-cert", into.certificate_file, "Serve https with this certificate chain, in PEM");
  to.add_text("--tls-key", into.key_file, "Its private key");
  to.add_flag("--insecure", into.insecure, about_insecure + " (PESSOA_INSECURE)");
}

result<std::shared_ptr<transport_security>> make_tls(const served_tls& given) {
  if (given.certificate_file.empty() != given.key_file.empty())
    return error{ec::invalid_argument, "--tls-cert and --tls-key go together: give both"};
  if (given.certificate_file.empty()) return std::shared_ptr<transport_security>{};
  tls::endpoint_settings settings{.accepts = true};
  // An accepting endpoint needs a secret. This one is known to nobody.
  PESSOA_TRY(settings.secret, cluster_secret::parse(cluster_secret::generate(), "a new secret"));
  PESSOA_TRY(settings.certificate, tls::read_pem_file(given.certificate_file));
  PESSOA_TRY(settings.key, tls::read_pem_file(given.key_file));
  PESSOA_TRY(std::shared_ptr<transport_security> endpoint, tls::endpoint::make(std::move(settings)));
  return endpoint;
}

result<bool> is_insecure(const console& term, const served_tls& given) {
  const auto text = term.variable("PESSOA_INSECURE");
  if (given.insecure || text.empty()) return given.insecure;
  if (auto on = parse_switch(text)) return on;
  return error{ec::invalid_argument, "PESSOA_INSECURE " + pessoa::quoted(text) + ": give true or false"};
}

} // namespace pessoa::program
