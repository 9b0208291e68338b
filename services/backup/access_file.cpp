#include "services/backup/access_file.hpp"

#include "schema/base/crypto.hpp"
#include "services/backup/checked_json.hpp"

namespace pessoa::backup {

namespace {

constexpr std::array verifier_fields{"sha256", "sha512"};

program::json saved_user_to_json(const user_change& user) {
  program::json out{{"name", to_manifest_text(user.name)}, {"admin", user.admin.value_or(false)}};
  for (size_t i = 0; i < verifier_fields.size(); ++i)
    if (const auto verifier = user.verifiers.at(i).value_or(scram_verifier{}); verifier.iterations > 0)
      out[verifier_fields.at(i)] = {{"iterations", verifier.iterations},
                                    {"salt", to_base64(verifier.salt)},
                                    {"storedKey", to_base64(verifier.stored_key)},
                                    {"serverKey", to_base64(verifier.server_key)}};
  return out;
}

program::json saved_rule_to_json(const access_rule& rule) {
  return {{"principal", to_manifest_text(rule.principal)},
          {"resource", name_of(rule.kind)},
          {"name", to_manifest_text(rule.name)},
          {"prefixed", rule.prefixed},
          {"operation", name_of(rule.operation)},
          {"deny", rule.deny},
          {"host", to_manifest_text(rule.host)}};
}

program::json saved_quota_to_json(const quota_change& quota) {
  program::json out{{"quota", name_of(quota.key.kind)}, {"rate", quota.rate}};
  if (quota.key.user) out["user"] = to_manifest_text(*quota.key.user);
  if (quota.key.client_id) out["clientId"] = to_manifest_text(*quota.key.client_id);
  return out;
}

std::string text_field(const program::json& in, const char* field) {
  return from_manifest_text(in.at(field).get<std::string>());
}

template <class Parse>
auto parsed_field(const program::json& in, const char* field, Parse parse)
    -> result<typename decltype(parse(""))::value_type> {
  const auto value = parse(in.at(field).get<std::string>());
  if (!value) return error{ec::corrupt_data, std::string{"a field "} + field + " has an invalid value"};
  return *value;
}

result<user_change> saved_user_from_json(const program::json& in) {
  user_change out{text_field(in, "name"), user_change::action::create, in.at("admin").get<bool>()};
  for (size_t i = 0; i < verifier_fields.size(); ++i) {
    if (!in.contains(verifier_fields.at(i))) continue;
    const auto& saved = in.at(verifier_fields.at(i));
    auto& verifier = out.verifiers.at(i).emplace();
    saved.at("iterations").get_to(verifier.iterations);
    PESSOA_TRY(verifier.salt, parsed_field(saved, "salt", parse_base64));
    PESSOA_TRY(verifier.stored_key, parsed_field(saved, "storedKey", parse_base64));
    PESSOA_TRY(verifier.server_key, parsed_field(saved, "serverKey", parse_base64));
  }
  return out;
}

result<access_rule> saved_rule_from_json(const program::json& in) {
  PESSOA_TRY(const auto kind, parsed_field(in, "resource", resource_named));
  PESSOA_TRY(const auto operation, parsed_field(in, "operation", operation_named));
  return access_rule{text_field(in, "principal"),   kind,      text_field(in, "name"),
                     in.at("prefixed").get<bool>(), operation, in.at("deny").get<bool>(),
                     text_field(in, "host")};
}

result<quota_change> saved_quota_from_json(const program::json& in) {
  PESSOA_TRY(const auto kind, parsed_field(in, "quota", quota_named));
  quota_change out{{{}, {}, kind}, in.at("rate").get<double>()};
  if (in.contains("user")) out.key.user = text_field(in, "user");
  if (in.contains("clientId")) out.key.client_id = text_field(in, "clientId");
  return out;
}

} // namespace

std::string encode_access_file(const access_changed& all) {
  program::json body{{"users", program::json::array()},
                     {"rules", program::json::array()},
                     {"quotas", program::json::array()}};
  for (const auto& user : all.users)
    body["users"].push_back(saved_user_to_json(user));
  for (const auto& rule : all.added)
    body["rules"].push_back(saved_rule_to_json(rule));
  for (const auto& quota : all.quotas)
    body["quotas"].push_back(saved_quota_to_json(quota));
  return encode_checked_json(body);
}

result<access_changed> decode_access_file(std::string_view text) {
  access_changed out;
  PESSOA_CHECK(decode_checked_json(text, [&](const program::json& body) -> result<void> {
    for (const auto& user : body.at("users")) {
      PESSOA_TRY(out.users.emplace_back(), saved_user_from_json(user));
    }
    for (const auto& rule : body.at("rules")) {
      PESSOA_TRY(out.added.emplace_back(), saved_rule_from_json(rule));
    }
    for (const auto& quota : body.at("quotas")) {
      PESSOA_TRY(out.quotas.emplace_back(), saved_quota_from_json(quota));
    }
    return {};
  }));
  return out;
}

} // namespace pessoa::backup
