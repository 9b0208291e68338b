#include "services/mirror/source/source_settings.hpp"

#include "schema/access/scram.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/files/small_file.hpp"
#include "schema/kafka_topic_config.hpp"
#include "services/mirror/source/java_properties.hpp"

#include <algorithm>

namespace pessoa::mirror {

namespace {

const std::vector<std::string_view> security_properties{"security.protocol",
                                                        "sasl.mechanism",
                                                        "sasl.mechanisms",
                                                        "sasl.jaas.config",
                                                        "sasl.username",
                                                        "sasl.password",
                                                        "ssl.truststore.type",
                                                        "ssl.truststore.location",
                                                        "ssl.truststore.password",
                                                        "ssl.truststore.certificates",
                                                        "ssl.ca.location",
                                                        "ssl.ca.pem",
                                                        "ssl.keystore.type",
                                                        "ssl.keystore.location",
                                                        "ssl.keystore.password",
                                                        "ssl.keystore.certificate.chain",
                                                        "ssl.keystore.key",
                                                        "ssl.certificate.location",
                                                        "ssl.certificate.pem",
                                                        "ssl.key.location",
                                                        "ssl.key.pem",
                                                        "ssl.key.password",
                                                        "ssl.endpoint.identification.algorithm",
                                                        "ssl.protocol",
                                                        "ssl.enabled.protocols",
                                                        "enable.ssl.certificate.verification"};

// Only librdkafka has these, and its files have no escapes.
bool is_literal_property(std::string_view name) { return name == "sasl.username" || name == "sasl.password"; }

error bad_property(std::string message) { return {ec::invalid_config, std::move(message)}; }

bool has_name_part(std::string_view name, std::string_view part) {
  return joined('.', lower_case(name), '.').find(joined('.', part, '.')) != std::string::npos;
}

result<void> check_property_name(const std::string& name) {
  if (std::ranges::count(security_properties, name) > 0 || name.starts_with("schema.registry.")) return {};
  if (name == "config.providers")
    return bad_property(
        "config.providers is not supported: remove it, and put the values themselves into the file");
  for (const auto known : security_properties)
    if (name.ends_with(joined('.', known)))
      return bad_property(joined(pessoa::quoted(name), " has a prefix: write ", known));
  auto spelled = lower_case(name);
  std::ranges::replace(spelled, '_', '.');
  const auto meant = nearest(spelled, security_properties);
  if (meant.empty() && !has_name_part(name, "ssl") && !has_name_part(name, "sasl")
      && !has_name_part(name, "security"))
    return {};
  return bad_property(joined(pessoa::quoted(name), " is not supported: remove it",
                             meant.empty() ? "" : ", or did you mean " + meant + "?"));
}

// A value that is empty counts as not given.
class client_properties {
public:
  explicit client_properties(java_properties all) : all_(std::move(all)) {}

  [[nodiscard]] std::string text(std::string_view name, std::string_view otherwise = "") const {
    const auto found = all_.find(name);
    return std::string{found == all_.end() ? otherwise : trim_setting(found->second)};
  }

  // Of several properties that say the same. Empty if none is given.
  [[nodiscard]] result<std::string> given_one(std::initializer_list<std::string_view> names) const {
    std::string out;
    for (const auto name : names) {
      if (text(name).empty()) continue;
      if (!out.empty()) return bad_property(joined(out, " and ", name, " are both set: remove one"));
      out = name;
    }
    return out;
  }

  [[nodiscard]] result<key_material> material(std::initializer_list<std::string_view> names) const {
    PESSOA_TRY(const auto name, given_one(names));
    if (!name.ends_with(".location")) return key_material{name, text(name)};
    auto file = read_small_file(text(name)); // PKCS12 is no text
    if (!file) return bad_property(joined(name, ": ", file.error().message));
    return key_material{joined(name, " (", text(name), ")"), std::move(*file)};
  }

  [[nodiscard]] result<void> check_none_about(std::string_view subject, std::string_view remedy) const {
    for (const auto name : security_properties)
      if (has_name_part(name, subject) && !text(name).empty())
        return bad_property(joined(name,
                                   " has no effect with this security.protocol: remove it, or set "
                                   "security.protocol=",
                                   remedy));
    return {};
  }

private:
  java_properties all_;
};

result<void> choose_tls_versions(const client_properties& given, source_tls_settings& out) {
  if (const auto enabled = given.text("ssl.enabled.protocols"); !enabled.empty()) {
    out.allows_tls12 = out.allows_tls13 = false;
    for (const auto& version : split_at(enabled, ',')) {
      out.allows_tls12 |= trim_setting(version) == "TLSv1.2";
      out.allows_tls13 |= trim_setting(version) == "TLSv1.3";
    }
  }
  const auto newest = given.text("ssl.protocol");
  out.allows_tls13 &= newest != "TLSv1.2";
  if ((out.allows_tls12 || out.allows_tls13)
      && (newest.empty() || newest == "TLS" || newest == "TLSv1.2" || newest == "TLSv1.3"))
    return {};
  return bad_property(
      "ssl.protocol and ssl.enabled.protocols allow neither TLSv1.2 nor TLSv1.3: remove them");
}

result<source_tls_settings> tls_settings_of(const client_properties& given) {
  // The content tells the format: keytool writes PKCS12 whatever the file is called, and Java reads that as type JKS.
  for (const auto* name : {"ssl.truststore.type", "ssl.keystore.type"})
    if (const auto type = lower_case(given.text(name));
        !type.empty() && type != "pem" && type != "pkcs12" && type != "jks")
      return bad_property(joined(name, " is not supported: use PEM or PKCS12"));
  if (lower_case(given.text("enable.ssl.certificate.verification", "true")) != "true")
    return bad_property(
        "enable.ssl.certificate.verification cannot be turned off: name the brokers' authority in "
        "ssl.ca.location");
  source_tls_settings out;
  const auto check = lower_case(given.text("ssl.endpoint.identification.algorithm", "https"));
  out.checks_host_name = check == "https";
  if (!out.checks_host_name && !check.empty() && check != "none")
    return bad_property("ssl.endpoint.identification.algorithm must be https, none or empty");
  PESSOA_CHECK(choose_tls_versions(given, out));
  PESSOA_TRY(out.authorities, given.material({"ssl.truststore.location", "ssl.truststore.certificates",
                                              "ssl.ca.location", "ssl.ca.pem"}));
  PESSOA_TRY(out.certificate, given.material({"ssl.keystore.location", "ssl.keystore.certificate.chain",
                                              "ssl.certificate.location", "ssl.certificate.pem"}));
  PESSOA_TRY(out.key, given.material(
                          {"ssl.keystore.location", "ssl.keystore.key", "ssl.key.location", "ssl.key.pem"}));
  if (out.certificate.origin.empty() != out.key.origin.empty())
    return bad_property(joined(out.certificate.origin, out.key.origin,
                               " is not enough: give the client's certificate and its key"));
  out.authorities_password = given.text("ssl.truststore.password");
  out.store_password = given.text("ssl.keystore.password");
  out.key_password = given.text("ssl.key.password");
  return out;
}

result<void> take_jaas_login(const std::string& text, source_login& out) {
  PESSOA_TRY(auto entry, parse_jaas_entry(text));
  if (!entry.module.ends_with(".PlainLoginModule") && !entry.module.ends_with(".ScramLoginModule"))
    return bad_property(
        "the module in sasl.jaas.config is not supported: use PlainLoginModule or ScramLoginModule");
  out.user = entry.options["username"];
  out.password = entry.options["password"];
  if (entry.options.size() > 2)
    return bad_property(
        "sasl.jaas.config may have only the options username and password: remove the others");
  return {};
}

result<source_login> login_of(const client_properties& given) {
  PESSOA_TRY(const auto mechanism, given.given_one({"sasl.mechanism", "sasl.mechanisms"}));
  source_login out{given.text(mechanism), given.text("sasl.username"), given.text("sasl.password")};
  if (out.mechanism != "PLAIN" && !scram_digest(out.mechanism))
    return bad_property("sasl.mechanism must be PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512: use a listener that "
                        "offers one of them");
  PESSOA_CHECK(given.given_one({"sasl.jaas.config", "sasl.username"}));
  PESSOA_CHECK(given.given_one({"sasl.jaas.config", "sasl.password"}));
  if (const auto jaas = given.text("sasl.jaas.config"); !jaas.empty())
    PESSOA_CHECK(take_jaas_login(jaas, out));
  if (out.user.empty() || out.password.empty())
    return bad_property(
        "the user's name or password is missing: set sasl.jaas.config, or sasl.username and sasl.password");
  return out;
}

} // namespace

result<source_settings> parse_source_settings(std::string_view properties) {
  PESSOA_TRY(auto all, parse_java_properties(properties, is_literal_property));
  for (const auto& [name, value] : all)
    PESSOA_CHECK(check_property_name(name));
  const client_properties given{std::move(all)};
  const auto protocol = lower_case(given.text("security.protocol", "plaintext"));
  const bool has_tls = protocol == "ssl" || protocol == "sasl_ssl";
  const bool has_login = protocol == "sasl_plaintext" || protocol == "sasl_ssl";
  if (!has_tls && !has_login && protocol != "plaintext")
    return bad_property("security.protocol must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
  if (!has_login) PESSOA_CHECK(given.check_none_about("sasl", "SASL_SSL"));
  if (!has_tls) PESSOA_CHECK(given.check_none_about("ssl", has_login ? "SASL_SSL" : "SSL"));
  source_settings out;
  out.client_id = given.text("client.id", out.client_id);
  if (has_tls) {
    PESSOA_TRY(out.tls, tls_settings_of(given));
  }
  if (has_login) {
    PESSOA_TRY(out.login, login_of(given));
    if (out.tls && !out.tls->checks_host_name && out.tls->authorities.origin.empty())
      return bad_property(
          "without a check of host names, any server with a public certificate would get the login: "
          "remove ssl.endpoint.identification.algorithm, or name the brokers' own authority in "
          "ssl.truststore.location or ssl.ca.location");
  }
  return out;
}

} // namespace pessoa::mirror
