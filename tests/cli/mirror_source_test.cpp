#include "schema/tls/certificates.hpp"
#include "services/mirror/source/java_properties.hpp"
#include "services/mirror/source/source_cluster.hpp"
#include "services/mirror/source/source_tls.hpp"
#include "services/program/files.hpp"
#include "tests/cli/run.hpp"
#include "tools/cli/access/login_text.hpp"

#include <openssl/pem.h>

using namespace pessoa::cli;
using namespace pessoa::mirror;
using Catch::Contains;

namespace {

java_properties parsed_properties(std::string_view text) {
  return parse_java_properties(text, [](std::string_view) { return false; }).value();
}

// Empty if the properties are accepted.
std::string refusal_of_properties(const std::string& text) {
  const scratch folder;
  REQUIRE(pessoa::program::write_file(folder.path + "/source", text).ok());
  const auto opened =
      source_cluster::open("127.0.0.1:9092", folder.path + "/source", std::chrono::seconds{1});
  return opened ? "" : opened.error().message;
}

std::string as_continued_value(std::string_view pem) {
  std::string out;
  for (const char c : pem)
    out += c == '\n' ? " \\\n   " : std::string{c};
  return out + '\n';
}

std::string encrypted_key_pem(EVP_PKEY* key, std::string password) {
  const pessoa::tls::bio_ptr out{BIO_new(BIO_s_mem())};
  PEM_write_bio_PrivateKey(out.get(), key, EVP_aes_128_cbc(), nullptr, 0, nullptr, password.data());
  return pessoa::tls::text_in(out.get());
}

} // namespace

TEST_CASE("mirror source: properties are read as Java reads them", "[cli][mirror]") {
  CHECK(parsed_properties("# a=1\\\n ! b\n\n  a = 1 \r\nb:2\rc 3\nd\ne==4\nf\\ g\\=h=5\na=6")
        == java_properties{{"a", "6"}, {"b", "2"}, {"c", "3"}, {"d", ""}, {"e", "=4"}, {"f g=h", "5"}});
  CHECK(parsed_properties("a=1\\\r\n   #2\\\\\nb=3\\\n\nc=4\\")
        == java_properties{{"a", "1#2\\"}, {"b", "3"}, {"c", "4"}});
  CHECK(parsed_properties(R"(a=\t\n\q\u00e9\u20AC\ud83d\ude00)").at("a") == "\t\nqé€😀");
  CHECK(parsed_properties("a=\xe9").at("a") == "é");
  CHECK(parsed_properties("a=é").at("a") == "é");
  for (const std::string escape : {"\\u12", "\\u12xy", "\\ud83d", "\\ude00\\ude00"})
    CHECK_THAT(refusal_of_properties("a=\\\nb\nc=" + escape), Contains("line 3"));
}

TEST_CASE("mirror source: a JAAS entry has words, quotations and comments", "[cli][mirror]") {
  const auto entry =
      parse_jaas_entry(R"(a.Module /* x */ Required username = 'it"s' password="\\\";\101\t" n=word; // y)")
          .value();
  CHECK(entry.module == "a.Module");
  CHECK(entry.options == java_properties{{"username", "it\"s"}, {"password", "\\\";A\t"}, {"n", "word"}});
  for (const auto* wrong :
       {"", "M;", "M required", "M needed;", "M required a;", "M required a=;", "M required a=\"b;",
        "M required a=\"\\", "M required; N required;", "M required /* ;"})
    CHECK_FALSE(parse_jaas_entry(wrong).ok());
}

TEST_CASE("mirror source: a login that `user create` prints is read back", "[cli][mirror]") {
  for (const auto family : {client_family::java, client_family::librdkafka}) {
    for (const std::string password : {"plain", "a\\b\\", "\"; x='y'", "#é€😀", "\\u0041", "=:"}) {
      const auto settings =
          parse_source_settings("security.protocol=sasl_plaintext\nsasl.mechanism=SCRAM-SHA-512\n"
                                + password_text(family, "a,b", password).value()
                                + "client.id=mine\nacks=all\n")
              .value();
      REQUIRE(settings.login);
      CHECK(settings.login->user == "a,b");
      CHECK(settings.login->password == password);
      CHECK(settings.client_id == "mine");
      CHECK_FALSE(settings.tls);
    }
  }
}

TEST_CASE("mirror source: properties about security are used or refused, and no value is shown",
          "[cli][mirror]") {
  const std::string tls = "security.protocol=SSL\n",
                    sasl = "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\n";
  const std::string jaas =
      sasl + "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required ";
  const scratch folder;
  REQUIRE(pessoa::program::write_file(folder.path + "/jks", "\xfe\xed\xfe\xed").ok());
  const std::vector<std::pair<std::string, std::string>> mistakes{
      {"security.protocol=hunter2", "security.protocol must be"},
      {"securty.protocol=SSL", "did you mean security.protocol"},
      {"SECURITY_PROTOCOL=SSL", "did you mean security.protocol"},
      {"consumer.security.protocol=SSL", "has a prefix"},
      {"config.providers=file", "config.providers is not supported"},
      {"ssl.truststore.password=hunter2", "set security.protocol=SSL"},
      {tls + "sasl.password=hunter2", "set security.protocol=SASL_SSL"},
      {tls + "ssl.cipher.suites=hunter2", "'ssl.cipher.suites' is not supported"},
      {tls + "enable.ssl.certificate.verification=false", "cannot be turned off"},
      {tls + "ssl.enabled.protocols=TLSv1.1", "neither TLSv1.2 nor TLSv1.3"},
      {tls + "ssl.endpoint.identification.algorithm=ldaps", "must be https"},
      {tls + "ssl.keystore.type=PKCS11", "use PEM or PKCS12"},
      {tls + "ssl.keystore.key=hunter2", "certificate and its key"},
      {tls + "ssl.ca.pem=hunter2", "neither PEM nor PKCS12"},
      {tls + "ssl.ca.pem=-----BEGIN CERTIFICATE-----END hunter2", "or a damaged one"},
      {tls + "ssl.ca.pem=a\nssl.truststore.location=b", "are both set"},
      {tls + "ssl.ca.location=" + folder.path + "/none", "No such file"},
      {tls + "ssl.truststore.location=" + folder.path + "/jks", "keytool -importkeystore"},
      {"security.protocol=SASL_SSL\nsasl.username=a\nsasl.password=hunter2", "sasl.mechanism must be"},
      {sasl + "sasl.login.callback.handler.class=hunter2", "is not supported"},
      {sasl + "sasl.password=hunter2", "name or password is missing"},
      {sasl + "sasl.jaas.config=hunter2 required;", "use PlainLoginModule"},
      {jaas + "username=a\npassword=hunter2;", "is not one entry"},
      {jaas + "username=a password=b hunter2=true;", "only the options"},
      {jaas + "username=a password=b;\nsasl.password=hunter2", "are both set"},
  };
  for (const auto& [text, words] : mistakes)
    CHECK_THAT(refusal_of_properties(text), Contains(words) && !Contains("hunter2"));
  CHECK(refusal_of_properties(
            jaas
            + "username=a password=b;\nbootstrap.servers=a:1\ngroup.protocol=consumer\ngroup.id=a\n"
              "client.dns.lookup=use_all_dns_ips\nsession.timeout.ms=1\nschema.registry.ssl.key.password=a")
        == "");
}

TEST_CASE("mirror source: certificates and keys may stand in the file", "[cli][mirror]") {
  const auto authority = pessoa::tls::derive_authority("secret");
  const auto own = pessoa::tls::issue_certificate(authority, {});
  const auto text =
      "security.protocol=SSL\nssl.protocol=TLSv1.2\nssl.endpoint.identification.algorithm=\n"
      "ssl.truststore.certificates="
      + as_continued_value(pessoa::tls::to_pem(authority.chain.front().get()))
      + "ssl.keystore.certificate.chain=" + as_continued_value(pessoa::tls::to_pem(own.chain.front().get()))
      + "ssl.keystore.key=" + as_continued_value(encrypted_key_pem(own.key.get(), "hunter2"));
  const auto settings = parse_source_settings(text + "ssl.key.password=hunter2").value();
  REQUIRE(settings.tls);
  CHECK_FALSE(settings.tls->checks_host_name);
  const auto context = make_source_context(*settings.tls).value();
  CHECK(X509_cmp(SSL_CTX_get0_certificate(context.get()), own.chain.front().get()) == 0);
  CHECK(SSL_CTX_get_max_proto_version(context.get()) == TLS1_2_VERSION);
  CHECK_THAT(refusal_of_properties(text), Contains("ssl.key.password is not its password"));
  CHECK_THAT(refusal_of_properties(text + "ssl.key.password=other\nssl.keystore.key="
                                   + as_continued_value(encrypted_key_pem(authority.key.get(), "other"))),
             Contains("cannot be used with this key"));
}
