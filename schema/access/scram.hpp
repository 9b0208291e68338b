// SCRAM (RFC 5802, 7677) without channel binding: verifiers, messages, and the client's side. Passwords are taken as they are, as
// Kafka takes them.
#pragma once

#include "schema/access/access_records.hpp"
#include "schema/base/crypto.hpp"
#include "schema/base/result.hpp"

namespace pessoa {

inline constexpr int32_t scram_iterations_min = 4096, scram_iterations_max = 16384;
inline constexpr std::array scram_digests{digest_kind::sha256, digest_kind::sha512};

std::string_view scram_mechanism(digest_kind kind); // "SCRAM-SHA-256"
std::optional<digest_kind> scram_digest(std::string_view mechanism);

// `salted` is the password's PBKDF2.
scram_verifier verifier_of_salted(digest_kind kind, std::string_view salted, std::string salt,
                                  int32_t iterations);
// With a new salt.
scram_verifier make_verifier(digest_kind kind, std::string_view password);

// Takes "NAME=VALUE" and its comma from the front. None if another attribute stands there.
std::optional<std::string_view> take_scram_attribute(std::string_view& message, char name);
// Requires: equal lengths.
std::string exclusive_or(std::string a, std::string_view b);

// Errors: denied, for a server that does not follow the protocol or does not know the verifier.
class scram_client {
public:
  // `nonce`: printable, without a comma.
  scram_client(digest_kind kind, std::string_view user, std::string password, std::string nonce);

  [[nodiscard]] std::string first_message() const { return "n,," + first_bare_; }
  result<std::string> final_message(std::string_view challenge);
  [[nodiscard]] result<void> check_server(std::string_view outcome) const;

private:
  digest_kind kind_;
  std::string password_, nonce_, first_bare_;
  std::string server_signature_; // empty before the challenge
};

} // namespace pessoa
