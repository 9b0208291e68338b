#include "schema/tls/certificate_warnings.hpp"

#include "schema/base/joined.hpp"
#include "schema/tls/certificates.hpp"

namespace pessoa::tls {

namespace {

// Empty for a certificate that is valid now.
std::string_view check_validity(X509* certificate) {
  if (X509_cmp_current_time(X509_get0_notAfter(certificate)) < 0) return "has expired";
  return X509_cmp_current_time(X509_get0_notBefore(certificate)) > 0 ? "is not valid yet" : "";
}

bool has_name(X509* certificate, const std::string& host) {
  return X509_check_ip_asc(certificate, host.c_str(), 0) == 1
         || X509_check_host(certificate, host.data(), host.size(), 0, nullptr) == 1;
}

} // namespace

std::vector<std::string> check_server_certificate(const pem_text& chain,
                                                  const std::vector<std::string>& hosts) {
  const auto parsed = parse_certificates(chain.text, chain.origin);
  if (!parsed) return {};
  auto* own = parsed->front().get();
  const auto what = "the certificate in " + chain.origin;
  std::vector<std::string> out;
  if (const auto problem = check_validity(own); !problem.empty())
    out.push_back(joined(what, ' ', problem, ": clients will not connect"));
  if (X509_check_purpose(own, X509_PURPOSE_SSL_SERVER, 0) != 1)
    out.push_back(
        what
        + " is not for servers: clients will not connect until it has the extended key usage serverAuth");
  for (const auto& host : hosts)
    if (!has_name(own, host))
      out.push_back(
          joined(what, " lacks the advertised name ", host,
                 ": clients that verify names will not connect until it is a subject alternative name"));
  ERR_clear_error();
  return out;
}

std::vector<std::string> check_client_authorities(const pem_text& authorities) {
  const auto parsed = parse_certificates(authorities.text, authorities.origin);
  if (!parsed) return {};
  std::vector<std::string> out;
  for (const auto& each : *parsed) {
    const auto what = joined("the certificate ", subject_of(each.get()), " in ", authorities.origin);
    if (const auto problem = check_validity(each.get()); !problem.empty())
      out.push_back(joined(what, ' ', problem, ": it logs no client in"));
    else if (X509_check_ca(each.get()) == 0)
      out.push_back(what + " is no authority: it logs in only itself; list its issuer to admit others");
    else if (X509_check_purpose(each.get(), X509_PURPOSE_SSL_CLIENT, 1) == 0)
      out.push_back(what + " lacks the extended key usage clientAuth: it logs no client in");
  }
  ERR_clear_error();
  return out;
}

} // namespace pessoa::tls
