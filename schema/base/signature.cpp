#include "schema/base/signature.hpp"

#include "schema/base/bytes.hpp"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>

namespace pessoa {

namespace {

constexpr size_t coordinate_bytes = 32;
constexpr int rsa_bits_min = 2048, rsa_bits_max = 8192;

template <class T>
using freed_by_openssl = std::unique_ptr<T, void (*)(T*)>;

freed_by_openssl<BIGNUM> big_number(std::string_view digits) {
  return {BN_bin2bn(as_bytes(digits).data(), static_cast<int>(digits.size()), nullptr), BN_free};
}

// Null unless the key is valid.
std::shared_ptr<EVP_PKEY> key_from(const char* type, OSSL_PARAM_BLD* builder) {
  const freed_by_openssl<OSSL_PARAM> parameters{OSSL_PARAM_BLD_to_param(builder), OSSL_PARAM_free};
  const freed_by_openssl<EVP_PKEY_CTX> maker{EVP_PKEY_CTX_new_from_name(nullptr, type, nullptr),
                                             EVP_PKEY_CTX_free};
  EVP_PKEY* made = nullptr;
  const bool is_made = parameters && maker && EVP_PKEY_fromdata_init(maker.get()) == 1
                       && EVP_PKEY_fromdata(maker.get(), &made, EVP_PKEY_PUBLIC_KEY, parameters.get()) == 1;
  ERR_clear_error();
  return is_made ? std::shared_ptr<EVP_PKEY>{made, EVP_PKEY_free} : nullptr;
}

// OpenSSL takes r and s in DER. Empty for another length than 64 bytes.
std::string as_der_signature(std::string_view pair) {
  const freed_by_openssl<ECDSA_SIG> signature{ECDSA_SIG_new(), ECDSA_SIG_free};
  if (pair.size() != 2 * coordinate_bytes || !signature
      || ECDSA_SIG_set0(signature.get(), big_number(pair.substr(0, coordinate_bytes)).release(),
                        big_number(pair.substr(coordinate_bytes)).release())
             != 1)
    return "";
  std::string out(static_cast<size_t>(std::max(i2d_ECDSA_SIG(signature.get(), nullptr), 0)), '\0');
  auto* at = reinterpret_cast<unsigned char*>(out.data());
  return i2d_ECDSA_SIG(signature.get(), &at) > 0 ? out : "";
}

} // namespace

std::optional<public_key> public_key::rsa(std::string_view modulus, std::string_view exponent) {
  const auto n = big_number(modulus), e = big_number(exponent);
  const freed_by_openssl<OSSL_PARAM_BLD> builder{OSSL_PARAM_BLD_new(), OSSL_PARAM_BLD_free};
  if (!n || !e || !builder || BN_num_bits(n.get()) < rsa_bits_min || BN_num_bits(n.get()) > rsa_bits_max
      || BN_is_odd(e.get()) == 0 || BN_is_one(e.get()) != 0
      || OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_N, n.get()) != 1
      || OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_E, e.get()) != 1)
    return std::nullopt;
  public_key out;
  out.key_ = key_from("RSA", builder.get());
  return out.key_ ? std::optional{out} : std::nullopt;
}

std::optional<public_key> public_key::p256(std::string_view x, std::string_view y) {
  const auto point = std::string{'\x04'}.append(x).append(y); // uncompressed
  const freed_by_openssl<OSSL_PARAM_BLD> builder{OSSL_PARAM_BLD_new(), OSSL_PARAM_BLD_free};
  if (x.size() != coordinate_bytes || y.size() != coordinate_bytes || !builder
      || OSSL_PARAM_BLD_push_utf8_string(builder.get(), OSSL_PKEY_PARAM_GROUP_NAME, "P-256", 0) != 1
      || OSSL_PARAM_BLD_push_octet_string(builder.get(), OSSL_PKEY_PARAM_PUB_KEY, point.data(), point.size())
             != 1)
    return std::nullopt;
  public_key out;
  out.key_ = key_from("EC", builder.get());
  return out.key_ ? std::optional{out} : std::nullopt;
}

bool public_key::is_rsa() const { return EVP_PKEY_is_a(key_.get(), "RSA") == 1; }

bool public_key::has_signed(std::string_view message, std::string_view signature) const {
  const auto encoded = is_rsa() ? std::string{signature} : as_der_signature(signature);
  const freed_by_openssl<EVP_MD_CTX> context{EVP_MD_CTX_new(), EVP_MD_CTX_free};
  const bool is_valid =
      context && !encoded.empty()
      && EVP_DigestVerifyInit(context.get(), nullptr, EVP_sha256(), nullptr, key_.get()) == 1
      && EVP_DigestVerify(context.get(), as_bytes(encoded).data(), encoded.size(), as_bytes(message).data(),
                          message.size())
             == 1;
  ERR_clear_error();
  return is_valid;
}

} // namespace pessoa
