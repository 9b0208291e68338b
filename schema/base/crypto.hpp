// Digests and secure random bytes, from OpenSSL. Strings hold raw bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace pessoa {

enum class digest_kind : uint8_t { sha256, sha512 };

std::string digest_of(digest_kind kind, std::string_view data);
std::string hmac(digest_kind kind, std::string_view key, std::string_view data);
std::string pbkdf2(digest_kind kind, std::string_view password, std::string_view salt, int32_t iterations);
// Its time depends only on the lengths.
bool equal_in_constant_time(std::string_view a, std::string_view b);
std::string secure_random(size_t bytes);

std::string to_base64(std::string_view data);
// None unless the text is exactly what to_base64() writes.
std::optional<std::string> parse_base64(std::string_view text);
std::string to_hex(std::string_view data);
// None unless the text has only pairs of digits, in either case.
std::optional<std::string> parse_hex(std::string_view text);

} // namespace pessoa
