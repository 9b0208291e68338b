#include "tools/cli/access/login_text.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"
#include "services/program/files.hpp"
#include "services/program/values.hpp"

#include <fmt/format.h>

#include <bit>

namespace pessoa::cli {

namespace {

// Within quotation marks of JAAS, within a file of properties.
std::string jaas_quoted(const std::string& text) {
  std::string out = "\"";
  for (const char c : text)
    out += c == '\\' ? R"(\\\\)" : c == '"' ? R"(\\")" : std::string{c};
  return out + '"';
}

// Java reads a file of properties as ISO 8859-1, so other characters need escapes, in UTF-16. Requires: `text` is UTF-8.
std::string escape_unicode(std::string_view text) {
  std::string out;
  for (size_t i = 0; i < text.size();) {
    const auto lead = static_cast<uint8_t>(text[i++]);
    const int size = std::countl_one(lead);
    uint32_t code = lead & (0x7fU >> size);
    for (int rest = size - 1; rest > 0; --rest)
      code = code << 6U | (static_cast<uint8_t>(text[i++]) & 0x3fU);
    if (code > 0xffff)
      out += fmt::format("\\u{:04x}\\u{:04x}", 0xd800 + ((code - 0x10000) >> 10U), 0xdc00 + (code & 0x3ffU));
    else
      out +=
          code >= ' ' && code <= '~' ? std::string{static_cast<char>(code)} : fmt::format("\\u{:04x}", code);
  }
  return out;
}

// These files have no quoting, and their readers trim values. kcat splits longer lines.
result<std::string> plain_line(client_family family, std::string_view key, const std::string& value) {
  constexpr std::string_view white_space = " \t\v\f";
  constexpr size_t kcat_line_bytes_max = 511;
  const auto line = joined(key, '=', value);
  if (value.find_first_of(white_space) == 0 || white_space.find(line.back()) != white_space.npos)
    return error{
        ec::invalid_argument,
        joined(key, " begins or ends with white space, which a settings file cannot hold: remove it")};
  if (family == client_family::librdkafka && line.size() > kcat_line_bytes_max)
    return error{ec::invalid_argument, joined(key, " is too long for kcat's settings file: use at most ",
                                              kcat_line_bytes_max - key.size() - 1, " bytes")};
  return line + '\n';
}

// librdkafka needs the line breaks of PEM, and kcat's file has neither escapes nor lines long enough for a certificate.
std::string authority_file_lines(program::console& term, const std::string& cluster_id,
                                 const std::string& authorities) {
  constexpr std::string_view extract = "sed -n 's/^#ca //p' SETTINGS_FILE > pessoa-ca.pem";
  auto path = program::base_directory(term.env(), "XDG_CONFIG_HOME", ".config") + "/pessoa/authorities/"
              + to_hex(digest_of(digest_kind::sha256, cluster_id).substr(0, 8)) + ".pem";
  if (const auto written = program::write_file(path, authorities); !written) {
    term.warn(joined("the certificate authority is not saved (", written.error().message,
                     "); where the client runs, take it from the settings with: ", extract));
    path = "pessoa-ca.pem";
  }
  auto out =
      joined("ssl.ca.location=", path,
             "\n# Where that file is missing, set ssl.ca.location=pessoa-ca.pem and run: ", extract, '\n');
  for (const auto& line : split_at(authorities, '\n'))
    if (!line.empty()) out += joined("#ca ", line, '\n');
  return out;
}

} // namespace

result<client_family> parse_client_family(const std::string& text) {
  if (text == "profile") return client_family::profile;
  if (text == "librdkafka") return client_family::librdkafka;
  if (text == "java") return client_family::java;
  return error{ec::invalid_argument, pessoa::quoted(text) + " is not one of profile, librdkafka, java"};
}

std::string connection_text(program::console& term, client_family family, const client::cluster_info& cluster,
                            const std::string& authorities) {
  std::vector<std::string> addresses;
  for (const auto& node : cluster.nodes)
    if (const auto& address = family == client_family::profile ? node.rpc : node.kafka; !address.empty())
      addresses.push_back(address);
  auto out = "bootstrap.servers=" + program::join(addresses, ",")
             + "\nsecurity.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-256\n";
  if (authorities.empty()) return out;
  if (family == client_family::librdkafka)
    return out + authority_file_lines(term, cluster.cluster_id, authorities);
  out +=
      family == client_family::java ? "ssl.truststore.type=PEM\nssl.truststore.certificates=" : "ssl.ca.pem=";
  return out + program::join(split_at(authorities, '\n'), "\\n") + '\n';
}

result<std::string> password_text(client_family family, const std::string& user,
                                  const std::string& password) {
  if (!is_utf8(user) || !is_utf8(password))
    return error{ec::invalid_argument,
                 "clients send the name and the password as UTF-8: give both in that encoding"};
  if (family == client_family::java)
    return "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="
           + escape_unicode(jaas_quoted(user)) + " password=" + escape_unicode(jaas_quoted(password)) + ";\n";
  PESSOA_TRY(const auto user_line, plain_line(family, "sasl.username", user));
  PESSOA_TRY(const auto password_line, plain_line(family, "sasl.password", password));
  return user_line + password_line;
}

} // namespace pessoa::cli
