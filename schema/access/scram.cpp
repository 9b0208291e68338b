#include "schema/access/scram.hpp"

#include "schema/base/joined.hpp"

#include <charconv>

namespace pessoa {

std::string_view scram_mechanism(digest_kind kind) {
  return kind == digest_kind::sha256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";
}

std::optional<digest_kind> scram_digest(std::string_view mechanism) {
  for (const auto kind : scram_digests)
    if (mechanism == scram_mechanism(kind)) return kind;
  return std::nullopt;
}

scram_verifier verifier_of_salted(digest_kind kind, std::string_view salted, std::string salt,
                                  int32_t iterations) {
  return {std::move(salt), iterations, digest_of(kind, hmac(kind, salted, "Client Key")),
          hmac(kind, salted, "Server Key")};
}

scram_verifier make_verifier(digest_kind kind, std::string_view password) {
  const auto salt = secure_random(16);
  return verifier_of_salted(kind, pbkdf2(kind, password, salt, scram_iterations_min), salt,
                            scram_iterations_min);
}

std::optional<std::string_view> take_scram_attribute(std::string_view& message, char name) {
  if (message.size() < 2 || message[0] != name || message[1] != '=') return std::nullopt;
  const auto end = std::min(message.find(','), message.size());
  const auto value = message.substr(2, end - 2);
  message.remove_prefix(std::min(end + 1, message.size()));
  return value;
}

std::string exclusive_or(std::string a, std::string_view b) {
  PESSOA_ASSERT(a.size() == b.size());
  for (size_t i = 0; i < a.size(); ++i)
    a[i] = static_cast<char>(a[i] ^ b[i]);
  return a;
}

scram_client::scram_client(digest_kind kind, std::string_view user, std::string password, std::string nonce)
    : kind_(kind), password_(std::move(password)), nonce_(std::move(nonce)), first_bare_("n=") {
  for (const char c : user)
    first_bare_ += c == '=' ? "=3D" : c == ',' ? "=2C" : std::string{c};
  first_bare_ += ",r=" + nonce_;
}

result<std::string> scram_client::final_message(std::string_view challenge) {
  auto rest = challenge;
  const auto nonce = take_scram_attribute(rest, 'r').value_or("");
  const auto salt = parse_base64(take_scram_attribute(rest, 's').value_or("?"));
  const auto count = take_scram_attribute(rest, 'i').value_or("");
  int32_t iterations = 0;
  std::from_chars(count.data(), count.data() + count.size(), iterations);
  if (!nonce.starts_with(nonce_) || nonce.size() == nonce_.size() || !salt
      || iterations < scram_iterations_min || iterations > scram_iterations_max)
    return error{ec::denied, "the server's SCRAM challenge is not valid"};
  const auto salted = pbkdf2(kind_, password_, *salt, iterations);
  const auto keys = verifier_of_salted(kind_, salted, {}, iterations);
  const auto without_proof = joined("c=biws,r=", nonce);
  const auto signed_text = joined(first_bare_, ',', challenge, ',', without_proof);
  server_signature_ = hmac(kind_, keys.server_key, signed_text);
  return without_proof + ",p="
         + to_base64(
             exclusive_or(hmac(kind_, salted, "Client Key"), hmac(kind_, keys.stored_key, signed_text)));
}

result<void> scram_client::check_server(std::string_view outcome) const {
  if (!server_signature_.empty() && equal_in_constant_time(outcome, "v=" + to_base64(server_signature_)))
    return {};
  return {ec::denied, "the server has not proved that it knows this user's password"};
}

} // namespace pessoa
