#include "schema/tls/certificates.hpp"

#include "schema/base/bytes.hpp"
#include "schema/base/crypto.hpp"

#include <openssl/core_names.h>
#include <openssl/kdf.h>
#include <openssl/param_build.h>
#include <openssl/pem.h>

#include <array>

namespace pessoa::tls {

namespace {

using number_ptr = owned<BIGNUM, BN_clear_free>;
using key_context_ptr = owned<EVP_PKEY_CTX, EVP_PKEY_CTX_free>;

constexpr long day_seconds = 24L * 60 * 60;

// These calls fail only without memory.
void expect(bool worked) { PESSOA_ASSERT(worked, last_reason()); }

// HKDF gives 128 bits more than the curve's order has, so the remainder is uniform.
number_ptr derive_scalar(const std::string& secret_key, const BIGNUM* order) {
  constexpr std::string_view purpose = "pessoa certificate authority 1";
  std::array<unsigned char, 48> derived{};
  auto size = derived.size();
  const key_context_ptr hkdf{EVP_PKEY_CTX_new_id(EVP_PKEY_HKDF, nullptr)};
  expect(
      EVP_PKEY_derive_init(hkdf.get()) == 1 && EVP_PKEY_CTX_set_hkdf_md(hkdf.get(), EVP_sha256()) == 1
      && EVP_PKEY_CTX_set1_hkdf_key(hkdf.get(), as_bytes(secret_key).data(),
                                    static_cast<int>(secret_key.size()))
             == 1
      && EVP_PKEY_CTX_add1_hkdf_info(hkdf.get(), as_bytes(purpose).data(), static_cast<int>(purpose.size()))
             == 1
      && EVP_PKEY_derive(hkdf.get(), derived.data(), &size) == 1);
  number_ptr scalar{BN_bin2bn(derived.data(), static_cast<int>(size), nullptr)};
  const number_ptr modulus{BN_dup(order)};
  const owned<BN_CTX, BN_CTX_free> scratch{BN_CTX_new()};
  expect(BN_sub_word(modulus.get(), 1) == 1
         && BN_nnmod(scalar.get(), scalar.get(), modulus.get(), scratch.get()) == 1
         && BN_add_word(scalar.get(), 1) == 1);
  return scalar;
}

key_ptr derive_key(const std::string& secret_key) {
  const owned<EC_GROUP, EC_GROUP_free> curve{EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1)};
  const auto scalar = derive_scalar(secret_key, EC_GROUP_get0_order(curve.get()));
  const owned<EC_POINT, EC_POINT_free> point{EC_POINT_new(curve.get())};
  std::array<unsigned char, 65> encoded{};
  expect(EC_POINT_mul(curve.get(), point.get(), scalar.get(), nullptr, nullptr, nullptr) == 1
         && EC_POINT_point2oct(curve.get(), point.get(), POINT_CONVERSION_UNCOMPRESSED, encoded.data(),
                               encoded.size(), nullptr)
                == encoded.size());
  const owned<OSSL_PARAM_BLD, OSSL_PARAM_BLD_free> builder{OSSL_PARAM_BLD_new()};
  expect(OSSL_PARAM_BLD_push_utf8_string(builder.get(), OSSL_PKEY_PARAM_GROUP_NAME, SN_X9_62_prime256v1, 0)
             == 1
         && OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_PRIV_KEY, scalar.get()) == 1
         && OSSL_PARAM_BLD_push_octet_string(builder.get(), OSSL_PKEY_PARAM_PUB_KEY, encoded.data(),
                                             encoded.size())
                == 1);
  const owned<OSSL_PARAM, OSSL_PARAM_free> parameters{OSSL_PARAM_BLD_to_param(builder.get())};
  const key_context_ptr maker{EVP_PKEY_CTX_new_from_name(nullptr, "EC", nullptr)};
  EVP_PKEY* key = nullptr;
  expect(EVP_PKEY_fromdata_init(maker.get()) == 1
         && EVP_PKEY_fromdata(maker.get(), &key, EVP_PKEY_KEYPAIR, parameters.get()) == 1);
  return key_ptr{key};
}

certificate_ptr begin_certificate(EVP_PKEY* key, const std::string& common_name, const std::string& serial) {
  certificate_ptr out{X509_new()};
  const number_ptr number{BN_bin2bn(as_bytes(serial).data(), static_cast<int>(serial.size()), nullptr)};
  expect(X509_set_version(out.get(), X509_VERSION_3) == 1 && X509_set_pubkey(out.get(), key) == 1
         && BN_to_ASN1_INTEGER(number.get(), X509_get_serialNumber(out.get())) != nullptr
         && X509_NAME_add_entry_by_txt(X509_get_subject_name(out.get()), "CN", MBSTRING_ASC,
                                       as_bytes(common_name).data(), static_cast<int>(common_name.size()), -1,
                                       0)
                == 1);
  return out;
}

// The issuer is identified by its key alone.
void sign_certificate(X509* made, X509* issuer, EVP_PKEY* issuer_key,
                      std::vector<std::pair<int, const char*>> extensions) {
  expect(X509_set_issuer_name(made, X509_get_subject_name(issuer)) == 1);
  extensions.emplace_back(NID_subject_key_identifier, "hash");
  if (made != issuer) extensions.emplace_back(NID_authority_key_identifier, "keyid:always");
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, made, nullptr, nullptr, 0);
  for (const auto& [id, value] : extensions) {
    const owned<X509_EXTENSION, X509_EXTENSION_free> extension{
        X509V3_EXT_nconf_nid(nullptr, &context, id, value)};
    expect(extension && X509_add_ext(made, extension.get(), -1) == 1);
  }
  expect(X509_sign(made, issuer_key, EVP_sha256()) > 0);
}

void add_hosts(X509* made, const std::vector<std::string>& hosts) {
  const owned<GENERAL_NAMES, GENERAL_NAMES_free> names{GENERAL_NAMES_new()};
  for (const auto& host : hosts) {
    const owned<ASN1_OCTET_STRING, ASN1_OCTET_STRING_free> address{a2i_IPADDRESS(host.c_str())};
    if (auto* name =
            a2i_GENERAL_NAME(nullptr, nullptr, nullptr, address ? GEN_IPADD : GEN_DNS, host.c_str(), 0))
      sk_GENERAL_NAME_push(names.get(), name);
  }
  expect(X509_add1_ext_i2d(made, NID_subject_alt_name, names.get(), 0, 0) == 1);
}

bio_ptr reader_of(const std::string& text) {
  return bio_ptr{BIO_new_mem_buf(text.data(), static_cast<int>(text.size()))};
}

// Otherwise OpenSSL would ask at the terminal.
int no_passphrase(char* /*buffer*/, int /*size*/, int /*writes*/, void* /*user*/) { return -1; }

} // namespace

credential derive_authority(const std::string& secret_key) {
  credential out{{}, derive_key(secret_key)};
  const auto label = to_hex(hmac(digest_kind::sha256, secret_key, "pessoa authority name").substr(0, 6));
  auto* made =
      out.chain.emplace_back(begin_certificate(out.key.get(), "Pessoa cluster authority " + label, "\1"))
          .get();
  expect(ASN1_TIME_set_string_X509(X509_getm_notBefore(made), "20000101000000Z") == 1
         && ASN1_TIME_set_string_X509(X509_getm_notAfter(made), "99991231235959Z") == 1);
  sign_certificate(
      made, made, out.key.get(),
      {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"}, {NID_key_usage, "critical,keyCertSign"}});
  return out;
}

credential issue_certificate(const credential& authority, const std::vector<std::string>& hosts) {
  credential out{{}, key_ptr{EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256")}};
  auto* made =
      out.chain.emplace_back(begin_certificate(out.key.get(), cluster_server_name, secure_random(16))).get();
  expect(X509_gmtime_adj(X509_getm_notBefore(made), -day_seconds) != nullptr
         && X509_gmtime_adj(X509_getm_notAfter(made), 30 * day_seconds) != nullptr);
  auto all = hosts;
  all.emplace_back(cluster_server_name);
  add_hosts(made, all);
  sign_certificate(made, authority.chain.front().get(), authority.key.get(),
                   {{NID_basic_constraints, "critical,CA:FALSE"},
                    {NID_key_usage, "critical,digitalSignature"},
                    {NID_ext_key_usage, "serverAuth,clientAuth"}});
  ERR_clear_error();
  return out;
}

result<std::vector<certificate_ptr>> parse_certificates(const std::string& pem, const std::string& origin) {
  ERR_clear_error();
  const auto in = reader_of(pem);
  std::vector<certificate_ptr> out;
  while (auto* next = PEM_read_bio_X509(in.get(), nullptr, no_passphrase, nullptr))
    out.emplace_back(next);
  const bool is_at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  ERR_clear_error();
  if (out.empty() || !is_at_end)
    return error{
        ec::invalid_config,
        origin + " has no certificate in PEM, or a damaged one: it begins with -----BEGIN CERTIFICATE-----"};
  return out;
}

result<credential> parse_credential(const std::string& chain_pem, const std::string& key_pem,
                                    const std::string& origin) {
  credential out;
  PESSOA_TRY(out.chain, parse_certificates(chain_pem, origin));
  out.key.reset(PEM_read_bio_PrivateKey(reader_of(key_pem).get(), nullptr, no_passphrase, nullptr));
  const bool fits = out.key && X509_check_private_key(out.chain.front().get(), out.key.get()) == 1;
  ERR_clear_error();
  if (!out.key)
    return error{ec::invalid_config,
                 "the key for " + origin + " is no private key in PEM, or has a passphrase"};
  if (!fits)
    return error{ec::invalid_config, "the key does not belong to the first certificate of " + origin};
  return out;
}

void trust_authorities(SSL_CTX* context, const std::vector<certificate_ptr>& authorities) {
  for (const auto& authority : authorities) {
    // OpenSSL caches the extensions at their first use, which must not be in concurrent handshakes.
    X509_get_extension_flags(authority.get());
    X509_STORE_add_cert(SSL_CTX_get_cert_store(context), authority.get());
  }
}

std::string to_pem(X509* certificate) {
  const bio_ptr out{BIO_new(BIO_s_mem())};
  PEM_write_bio_X509(out.get(), certificate);
  return text_in(out.get());
}

std::string subject_of(X509* certificate) {
  const bio_ptr out{BIO_new(BIO_s_mem())};
  X509_NAME_print_ex(out.get(), X509_get_subject_name(certificate), 0,
                     XN_FLAG_RFC2253 & ~static_cast<unsigned long>(ASN1_STRFLGS_ESC_MSB));
  return text_in(out.get());
}

int64_t expiry_of(X509* certificate) {
  std::tm parts{};
  return ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &parts) == 1 ? ::timegm(&parts) : 0;
}

} // namespace pessoa::tls
