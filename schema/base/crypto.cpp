#include "schema/base/crypto.hpp"

#include "schema/base/assert.hpp"
#include "schema/base/bytes.hpp"

#include <kj/encoding.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

namespace pessoa {

namespace {

const EVP_MD* algorithm_of(digest_kind kind) {
  return kind == digest_kind::sha256 ? EVP_sha256() : EVP_sha512();
}
std::string room_for(digest_kind kind) { return std::string(kind == digest_kind::sha256 ? 32 : 64, '\0'); }
unsigned char* writable(std::string& text) { return reinterpret_cast<unsigned char*>(text.data()); }

} // namespace

std::string digest_of(digest_kind kind, std::string_view data) {
  auto out = room_for(kind);
  const int status =
      EVP_Digest(data.data(), data.size(), writable(out), nullptr, algorithm_of(kind), nullptr);
  PESSOA_ASSERT(status == 1);
  return out;
}

std::string hmac(digest_kind kind, std::string_view key, std::string_view data) {
  auto out = room_for(kind);
  const auto* done = HMAC(algorithm_of(kind), key.empty() ? "" : key.data(), static_cast<int>(key.size()),
                          as_bytes(data).data(), data.size(), writable(out), nullptr);
  PESSOA_ASSERT(done != nullptr);
  return out;
}

std::string pbkdf2(digest_kind kind, std::string_view password, std::string_view salt, int32_t iterations) {
  auto out = room_for(kind);
  const int status = PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()),
                                       as_bytes(salt).data(), static_cast<int>(salt.size()), iterations,
                                       algorithm_of(kind), static_cast<int>(out.size()), writable(out));
  PESSOA_ASSERT(status == 1);
  return out;
}

bool equal_in_constant_time(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

std::string secure_random(size_t bytes) {
  std::string out(bytes, '\0');
  const int status = RAND_bytes(writable(out), static_cast<int>(bytes));
  PESSOA_ASSERT(status == 1, "the system has no random bytes");
  return out;
}

std::string to_base64(std::string_view data) {
  std::string out((data.size() + 2) / 3 * 4 + 1, '\0');
  out.resize(static_cast<size_t>(
      EVP_EncodeBlock(writable(out), as_bytes(data).data(), static_cast<int>(data.size()))));
  return out;
}

std::optional<std::string> parse_base64(std::string_view text) {
  std::string out(text.size(), '\0');
  const int padding = text.ends_with("==") ? 2 : text.ends_with('=') ? 1 : 0;
  const int size =
      text.empty()
          ? 0
          : EVP_DecodeBlock(writable(out), as_bytes(text).data(), static_cast<int>(text.size())) - padding;
  if (size < 0) return std::nullopt;
  out.resize(static_cast<size_t>(size));
  return to_base64(out) == text ? std::optional{out} : std::nullopt;
}

std::string to_hex(std::string_view data) {
  return kj::encodeHex(kj::arrayPtr(as_bytes(data).data(), data.size())).cStr();
}

std::optional<std::string> parse_hex(std::string_view text) {
  const auto bytes = kj::decodeHex(kj::arrayPtr(text.data(), text.size()));
  if (bytes.hadErrors) return std::nullopt;
  return std::string(bytes.begin(), bytes.end());
}

} // namespace pessoa
