// Public keys that check signatures over SHA-256, from OpenSSL. Strings hold raw bytes; numbers are big-endian.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

struct evp_pkey_st;

namespace pessoa {

class public_key {
public:
  // None for a key of less than 2,048 or more than 8,192 bits, or an invalid one.
  static std::optional<public_key> rsa(std::string_view modulus, std::string_view exponent);
  // None unless the point lies on P-256.
  static std::optional<public_key> p256(std::string_view x, std::string_view y);

  [[nodiscard]] bool is_rsa() const;
  // RSA: PKCS #1 v1.5. P-256: r and s, 32 bytes each. For any thread.
  [[nodiscard]] bool has_signed(std::string_view message, std::string_view signature) const;

private:
  std::shared_ptr<evp_pkey_st> key_;
};

} // namespace pessoa
