// JSON Web Tokens (RFC 7519) that log users in. The signature, the issuer, the audience and the times are always checked.
#pragma once

#include "schema/base/result.hpp"
#include "schema/base/signature.hpp"
#include "schema/ids.hpp"

#include <vector>

namespace pessoa::protocol {

inline constexpr size_t token_bytes_max = 32U << 10U;

struct token_key {
  std::string id; // may be empty
  public_key key;
};

struct token_policy {
  std::string issuer, audience;
  std::vector<token_key> keys;
};

struct token_claims {
  std::string subject;
  timestamp expiry;
};

// The RS256 and ES256 keys of a JSON Web Key Set; others are left out. Error: invalid_config, also if there is none.
result<std::vector<token_key>> parse_key_set(std::string_view text, const std::string& origin);
// Error: denied, which never shows the token.
result<token_claims> verify_token(std::string_view token, const token_policy& policy, timestamp now);
// Of a token whose signature is valid.
result<token_claims> check_claims(std::string_view claims_json, const token_policy& policy, timestamp now);

} // namespace pessoa::protocol
