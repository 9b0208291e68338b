#include "protocol/access/sasl_server.hpp"

#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

constexpr size_t sasl_message_bytes_max = 4096;

error malformed_login() {
  return {ec::denied, "the login has failed: its message does not follow the SASL mechanism"};
}
error foreign_authorization() {
  return {ec::denied, "the login has failed: the authorization name differs from the user's name"};
}

std::optional<std::string> unescape_name(std::string_view text) {
  std::string out;
  for (; !text.empty(); text.remove_prefix(text.front() == '=' ? 3 : 1)) {
    if (text.front() == '=' && !text.starts_with("=2C") && !text.starts_with("=3D")) return std::nullopt;
    out += text.starts_with("=2C") ? ',' : text.front();
  }
  return out;
}

} // namespace

std::vector<std::string> sasl_mechanisms(bool encrypted, bool takes_tokens) {
  std::vector<std::string> out{std::string{scram_mechanism(digest_kind::sha256)},
                               std::string{scram_mechanism(digest_kind::sha512)}};
  if (encrypted) out.emplace_back("PLAIN");
  if (encrypted && takes_tokens) out.emplace_back(bearer_mechanism);
  return out;
}

error wrong_credentials() { return {ec::denied, "the login has failed: wrong user name or password"}; }

bool password_check::passes() const {
  const auto salted = pbkdf2(kind, password, verifier.salt, verifier.iterations);
  return equal_in_constant_time(verifier_of_salted(kind, salted, {}, 0).stored_key, verifier.stored_key);
}

// No password fits the decoy's key.
scram_verifier sasl_server::verifier_for(digest_kind kind, const std::string& user,
                                         const access_state& state) const {
  const auto seed = hmac(kind, decoy_key_, user);
  scram_verifier decoy{seed.substr(0, 16), scram_iterations_min, hmac(kind, decoy_key_, nonce_), seed};
  const auto found = state.users.find(user);
  if (found == state.users.end()) return decoy;
  const auto& real = found->second.verifiers[static_cast<size_t>(kind)];
  return real.iterations > 0 ? real : decoy;
}

result<sasl_step> sasl_server::take(std::string_view message, const access_state& state, timestamp now) {
  const auto at = std::exchange(phase_, phase::over);
  if (at == phase::over) return malformed_login();
  if (tokens_) return take_token(message, now);
  if (message.size() > sasl_message_bytes_max) return malformed_login();
  if (!scram_) return take_plain(message, state);
  return at == phase::first ? take_first(*scram_, message, state) : take_final(*scram_, message);
}

// RFC 7628: a header as in SCRAM, and then pairs, each between two bytes of value 1.
result<sasl_step> sasl_server::take_token(std::string_view message, timestamp now) const {
  constexpr std::string_view pair = "\1auth=", scheme = "bearer ";
  const auto header_end = message.find(",\1"), pair_at = message.find(pair);
  if (!message.starts_with("n,") || header_end == message.npos || header_end < 2 || pair_at == message.npos
      || !message.ends_with("\1\1"))
    return malformed_login();
  auto value = message.substr(pair_at + pair.size());
  value = value.substr(0, value.find('\1'));
  if (!std::ranges::equal(value.substr(0, scheme.size()), scheme,
                          [](char a, char b) { return a == b || a == b - ('a' - 'A'); }))
    return malformed_login();
  PESSOA_TRY(auto claims, verify_token(value.substr(scheme.size()), *tokens_, now));
  auto authorization = message.substr(2, header_end - 2);
  if (!authorization.empty()
      && unescape_name(take_scram_attribute(authorization, 'a').value_or("")) != claims.subject)
    return foreign_authorization();
  return sasl_step{"", std::move(claims.subject), std::nullopt, "", claims.expiry};
}

result<sasl_step> sasl_server::take_plain(std::string_view message, const access_state& state) {
  if (std::ranges::count(message, '\0') != 2) return malformed_login();
  const auto first = message.find('\0'), second = message.rfind('\0');
  const auto& user = user_ = message.substr(first + 1, second - first - 1);
  if (first > 0 && message.substr(0, first) != user) return foreign_authorization();
  const auto found = state.users.find(user);
  const bool has_only_sha512 = found != state.users.end() && found->second.verifiers[0].iterations == 0;
  const auto kind = has_only_sha512 ? digest_kind::sha512 : digest_kind::sha256;
  const auto verifier = verifier_for(kind, user, state);
  return sasl_step{"", user, password_check{kind, verifier, std::string{message.substr(second + 1)}},
                   verifier.stored_key};
}

result<sasl_step> sasl_server::take_first(digest_kind kind, std::string_view message,
                                          const access_state& state) {
  const auto header_end = message.find(',', 2);
  if ((!message.starts_with("n,") && !message.starts_with("y,")) || header_end == message.npos)
    return malformed_login();
  auto authorization = message.substr(2, header_end - 2), rest = message.substr(header_end + 1);
  const auto bare = rest;
  const auto name = take_scram_attribute(rest, 'n').value_or("");
  const auto user = unescape_name(name);
  client_nonce_ = take_scram_attribute(rest, 'r').value_or("");
  if (!user || user->empty() || client_nonce_.empty()) return malformed_login();
  if (!authorization.empty() && take_scram_attribute(authorization, 'a') != name)
    return foreign_authorization();
  user_ = *user;
  header_ = message.substr(0, header_end + 1);
  verifier_ = verifier_for(kind, user_, state);
  const auto challenge =
      joined("r=", client_nonce_, nonce_, ",s=", to_base64(verifier_.salt), ",i=", verifier_.iterations);
  transcript_ = joined(bare, ',', challenge, ',');
  phase_ = phase::final;
  return sasl_step{challenge};
}

// librdkafka before 2.6.1 puts its own nonce in front of the combined one. Both forms are compared whole.
result<sasl_step> sasl_server::take_final(digest_kind kind, std::string_view message) const {
  const auto proof_at = message.rfind(",p=");
  if (proof_at == message.npos) return malformed_login();
  auto rest = message.substr(0, proof_at);
  const auto binding = take_scram_attribute(rest, 'c'), nonce = take_scram_attribute(rest, 'r');
  const auto proof = parse_base64(message.substr(proof_at + 3));
  const auto combined = client_nonce_ + nonce_;
  if (binding != to_base64(header_) || (nonce != combined && nonce != client_nonce_ + combined) || !proof
      || proof->size() != verifier_.stored_key.size())
    return malformed_login();
  const auto signed_text = joined(transcript_, message.substr(0, proof_at));
  const auto client_key = exclusive_or(*proof, hmac(kind, verifier_.stored_key, signed_text));
  if (!equal_in_constant_time(digest_of(kind, client_key), verifier_.stored_key)) return wrong_credentials();
  return sasl_step{"v=" + to_base64(hmac(kind, verifier_.server_key, signed_text)), user_, std::nullopt,
                   verifier_.stored_key};
}

} // namespace pessoa::protocol
