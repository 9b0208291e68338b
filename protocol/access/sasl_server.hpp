// The server's side of one SASL login, for every protocol: SCRAM-SHA-256, SCRAM-SHA-512, PLAIN and OAUTHBEARER. No I/O.
//
// An unknown user gets a stable fake salt, costs the same work, and fails with the same words as a wrong password.
#pragma once

#include "protocol/access/access_state.hpp"
#include "protocol/access/bearer_token.hpp"
#include "schema/access/scram.hpp"

namespace pessoa::protocol {

inline constexpr std::string_view bearer_mechanism = "OAUTHBEARER";

// PLAIN and OAUTHBEARER only where the connection is encrypted.
std::vector<std::string> sasl_mechanisms(bool encrypted, bool takes_tokens = false);

// PLAIN's hashing takes milliseconds, so the caller chooses the thread.
struct password_check {
  digest_kind kind = digest_kind::sha256;
  scram_verifier verifier;
  std::string password;

  [[nodiscard]] bool passes() const;
};

struct sasl_step {
  std::string reply;
  std::optional<std::string> user = {};     // the login is complete ...
  std::optional<password_check> check = {}; // ... if this passes
  std::string credential = {};              // the verifier's key that the user has proved
  std::optional<timestamp> expiry = {};     // of a token
};

error wrong_credentials();

class sasl_server {
public:
  // Requires: one of sasl_mechanisms(). `nonce` is random and printable, without a comma. `decoy_key` is secret, and alike on all nodes.
  sasl_server(std::string_view mechanism, std::string nonce, std::string decoy_key)
      : scram_(scram_digest(mechanism)), nonce_(std::move(nonce)), decoy_key_(std::move(decoy_key)) {}
  // For OAUTHBEARER.
  explicit sasl_server(std::shared_ptr<const token_policy> tokens) : tokens_(std::move(tokens)) {}

  // Error: denied. After an error or a complete login, every message is an error.
  result<sasl_step> take(std::string_view message, const access_state& state, timestamp now);
  // The name that the client has given so far, for the audit log.
  [[nodiscard]] const std::string& claimed_user() const { return user_; }

private:
  [[nodiscard]] result<sasl_step> take_token(std::string_view message, timestamp now) const;
  result<sasl_step> take_plain(std::string_view message, const access_state& state);
  result<sasl_step> take_first(digest_kind kind, std::string_view message, const access_state& state);
  result<sasl_step> take_final(digest_kind kind, std::string_view message) const;
  [[nodiscard]] scram_verifier verifier_for(digest_kind kind, const std::string& user,
                                            const access_state& state) const;

  std::shared_ptr<const token_policy> tokens_;
  std::optional<digest_kind> scram_; // without both: PLAIN
  std::string nonce_, decoy_key_;
  enum class phase : uint8_t { first, final, over } phase_ = phase::first;
  std::string user_, header_, client_nonce_, transcript_;
  scram_verifier verifier_;
};

} // namespace pessoa::protocol
