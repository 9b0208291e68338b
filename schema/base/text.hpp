// Small operations on text. None depends on the locale.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa {

// Changes only ASCII letters.
std::string lower_case(std::string_view text);

// Keeps empty parts, so there is always one more part than separators.
std::vector<std::string> split_at(std::string_view text, char separator);

// Overlong forms, surrogates and code points above U+10FFFF are not UTF-8.
bool is_utf8(std::string_view text);

// Writes each byte as %XX, except the unreserved characters of RFC 3986 (letters, digits and -._~) and those in `kept`.
std::string percent_encode(std::string_view text, std::string_view kept = {});

// What becomes of a '%' without two hex digits behind it.
enum class bad_escape : uint8_t { reject, keep };

// None only for a bad escape that is rejected. A '+' stays a '+'.
std::optional<std::string> percent_decode(std::string_view text, bad_escape policy = bad_escape::reject);

} // namespace pessoa
