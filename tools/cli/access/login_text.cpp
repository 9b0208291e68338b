#include "tools/cli/access/login_text.hpp"

#include "schema/base/crypto.hpp"
#include "schema/topic_config.hpp"
#include "tools/common/program/files.hpp"
#include "tools/common/program/values.hpp"

namespace pessoa::cli {

namespace {

// Within quotation marks of JAAS, within a file of properties.
std::string jaas_quoted(const std::string& text) {
  std::string out = "\"";
  for (const char c : text)
    out += c == '\\' ? R"(\\\\)" : c == '"' ? R"(\\")" : std::string{c};
  return out + '"';
}

} // namespace

result<client_family> parse_client_family(const std::string& text) {
  if (text == "profile") return client_family::profile;
  if (text == "librdkafka") return client_family::librdkafka;
  if (text == "java") return client_family::java;
  return error{ec::invalid_argument, pessoa::quoted(text) + " is not one of profile, librdkafka, java"};
}

result<std::string> connection_text(client_family family, const client::cluster_info& cluster,
                                    const std::string& authorities, const environment& env) {
  std::vector<std::string> addresses;
  for (const auto& node : cluster.nodes)
    if (const auto& address = family == client_family::profile ? node.rpc : node.kafka; !address.empty())
      addresses.push_back(address);
  auto out = "bootstrap.servers=" + join(addresses, ",")
             + "\nsecurity.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-256\n";
  if (authorities.empty()) return out;
  if (family == client_family::java) {
    out += "ssl.truststore.type=PEM\nssl.truststore.certificates=";
    for (const char c : authorities)
      out += c == '\n' ? "\\n" : std::string{c};
    return out + '\n';
  }
  const auto path = base_directory(env, "XDG_CONFIG_HOME", ".config") + "/pessoa/authorities/"
                    + to_hex(digest_of(digest_kind::sha256, cluster.cluster_id).substr(0, 8)) + ".pem";
  PESSOA_CHECK(write_file(path, authorities));
  return out + "ssl.ca.location=" + path + '\n';
}

std::string password_text(client_family family, const std::string& user, const std::string& password) {
  if (family != client_family::java) return "sasl.username=" + user + "\nsasl.password=" + password + '\n';
  return "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="
         + jaas_quoted(user) + " password=" + jaas_quoted(password) + ";\n";
}

} // namespace pessoa::cli
