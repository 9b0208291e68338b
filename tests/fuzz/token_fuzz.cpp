// No text logs a user in without a key's signature, and claims pass only for their issuer and audience, before their expiry.
#include "protocol/access/sasl_server.hpp"

using namespace pessoa;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static const auto policy = std::make_shared<const protocol::token_policy>(protocol::token_policy{
      "issuer",
      "pessoa",
      {{"", public_key::rsa(std::string(256, '\xc5'), std::string{"\1\0\1", 3}).value()}}});
  const std::string_view text{reinterpret_cast<const char*>(data), size};
  const timestamp now{5'000'000};
  PESSOA_ASSERT(!protocol::sasl_server{policy}.take(text, {}, now));
  PESSOA_ASSERT(!protocol::verify_token(text, *policy, now));
  static_cast<void>(protocol::parse_key_set(text, "input"));
  if (const auto claims = protocol::check_claims(text, *policy, now)) {
    PESSOA_ASSERT(claims->expiry >= now && protocol::check_user_name(claims->subject).ok());
    PESSOA_ASSERT(!protocol::check_claims(text, {"other", policy->audience, {}}, now));
  }
  return 0;
}
