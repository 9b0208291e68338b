#include "protocol/access/bearer_token.hpp"

#include "protocol/access/access_state.hpp"
#include "schema/base/crypto.hpp"
#include "schema/base/json_io.hpp"
#include "schema/topic_config.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace pessoa::protocol {

namespace {

using nlohmann::json;

// The issuer's clock may be ahead. Expiry gets no such allowance.
constexpr double issuer_clock_lead_seconds = 60;
constexpr double token_seconds_max = 1e12;

error bad_token(const std::string& why) { return {ec::denied, "the login has failed: the token " + why}; }

// Empty for a text that is none.
std::string from_base64url(std::string_view text) {
  if (text.find_first_of("+/=") != text.npos) return "";
  std::string padded{text};
  std::ranges::replace(padded, '-', '+');
  std::ranges::replace(padded, '_', '/');
  return parse_base64(padded.append((4 - text.size() % 4) % 4, '=')).value_or("");
}

// Empty unless `in` is an object with such a text.
std::string text_member(const json& in, const char* name) {
  const auto found = in.find(name);
  return found != in.end() && found->is_string() ? found->get<std::string>() : "";
}

std::optional<double> time_member(const json& in, const char* name) {
  const auto found = in.find(name);
  return found != in.end() && found->is_number() ? std::optional{found->get<double>()} : std::nullopt;
}

std::optional<public_key> signing_key(const json& in) {
  const auto type = text_member(in, "kty"), use = text_member(in, "use"), algorithm = text_member(in, "alg");
  const auto number = [&in](const char* name) { return from_base64url(text_member(in, name)); };
  if (!use.empty() && use != "sig") return std::nullopt;
  if (type == "RSA" && (algorithm.empty() || algorithm == "RS256"))
    return public_key::rsa(number("n"), number("e"));
  if (type == "EC" && text_member(in, "crv") == "P-256") return public_key::p256(number("x"), number("y"));
  return std::nullopt;
}

bool is_for_audience(const json& claims, const std::string& audience) {
  const auto found = claims.find("aud");
  if (found == claims.end() || !found->is_array()) return text_member(claims, "aud") == audience;
  return std::any_of(found->begin(), found->end(), [&audience](const json& each) {
    return each.is_string() && each.get<std::string>() == audience;
  });
}

} // namespace

result<std::vector<token_key>> parse_key_set(std::string_view text, const std::string& origin) {
  const auto set = json_io::try_parse<json>(text);
  const auto keys = set.find("keys");
  if (keys == set.end() || !keys->is_array())
    return error{ec::invalid_config,
                 origin + " is no JSON Web Key Set: save what the issuer's jwks_uri answers"};
  std::vector<token_key> out;
  for (const auto& each : *keys)
    if (auto key = signing_key(each)) out.push_back({text_member(each, "kid"), std::move(*key)});
  if (out.empty())
    return error{ec::invalid_config, origin + " has no key for ES256, or for RS256 with 2,048 to 8,192 bits"};
  return out;
}

result<token_claims> verify_token(std::string_view token, const token_policy& policy, timestamp now) {
  if (token.size() > token_bytes_max || std::ranges::count(token, '.') != 2)
    return bad_token("is no signed JSON Web Token");
  const auto header_end = token.find('.'), claims_end = token.rfind('.');
  const auto header = json_io::try_parse<json>(from_base64url(token.substr(0, header_end)));
  const auto algorithm = text_member(header, "alg"), key_id = text_member(header, "kid");
  if (algorithm != "RS256" && algorithm != "ES256")
    return bad_token("is signed with neither RS256 nor ES256");
  if (header.contains("crit")) return bad_token("has critical extensions, which are not supported");
  const auto signature = from_base64url(token.substr(claims_end + 1));
  const bool is_signed = std::ranges::any_of(policy.keys, [&](const token_key& each) {
    return (key_id.empty() || each.id.empty() || each.id == key_id)
           && each.key.is_rsa() == (algorithm == "RS256")
           && each.key.has_signed(token.substr(0, claims_end), signature);
  });
  if (!is_signed) return bad_token("is not signed by a key of the node's oauth-jwks");
  return check_claims(from_base64url(token.substr(header_end + 1, claims_end - header_end - 1)), policy, now);
}

result<token_claims> check_claims(std::string_view claims_json, const token_policy& policy, timestamp now) {
  const auto claims = json_io::try_parse<json>(claims_json);
  const auto seconds = static_cast<double>(now.value()) / 1000;
  const auto expiry = time_member(claims, "exp");
  if (text_member(claims, "iss") != policy.issuer)
    return bad_token("is not from the issuer " + pessoa::quoted(policy.issuer));
  if (!is_for_audience(claims, policy.audience))
    return bad_token("is not for the audience " + pessoa::quoted(policy.audience));
  if (!expiry) return bad_token("has no expiry");
  if (*expiry <= seconds) return bad_token("has expired: get a new one, or check the clocks");
  if (claims.contains("nbf")
      && time_member(claims, "nbf").value_or(token_seconds_max) > seconds + issuer_clock_lead_seconds)
    return bad_token("is not valid yet: check the clocks");
  auto subject = text_member(claims, "sub");
  if (!check_user_name(subject)) return bad_token("has no subject that can be a user's name");
  return token_claims{std::move(subject),
                      timestamp{static_cast<int64_t>(std::min(*expiry, token_seconds_max) * 1000)}};
}

} // namespace pessoa::protocol
