// DescribeUserScramCredentials and AlterUserScramCredentials: the passwords of users, for kafka-configs.
#include "kafka/handlers/handlers.hpp"
#include "schema/access/scram.hpp"

namespace pessoa::kafka {

namespace {

struct credential_change {
  user_change change;
  int16_t error_code = 0;
  std::string error_message = {};

  void refuse(number code, std::string why) {
    error_code = +code;
    error_message = std::move(why);
  }
  // Kafka numbers the mechanisms from 1. Null after an error.
  std::optional<scram_verifier>* verifier_for(int8_t mechanism) {
    if (mechanism != 1 && mechanism != 2)
      refuse(number::unsupported_sasl_mechanism, "the mechanism is neither SCRAM-SHA-256 nor SCRAM-SHA-512");
    else if (change.verifiers.at(mechanism - 1U))
      refuse(number::duplicate_resource, "the request changes a password twice");
    return error_code == 0 ? &change.verifiers.at(mechanism - 1U) : nullptr;
  }
};

std::map<std::string, credential_change>
read_credential_changes(const alter_user_scram_credentials_request& asked,
                        const protocol::access_state& state) {
  std::map<std::string, credential_change> out;
  for (const auto& in : asked.deletions) {
    auto* verifier = out[in.name].verifier_for(in.mechanism);
    if (verifier == nullptr) continue;
    verifier->emplace();
    const auto user = state.users.find(in.name);
    if (user == state.users.end() || user->second.verifiers.at(in.mechanism - 1U).iterations == 0)
      out[in.name].refuse(number::resource_not_found, "the user has no such password");
  }
  for (const auto& in : asked.upsertions) {
    const auto salt = in.salt.view(), salted = in.salted_password.view();
    if (auto* verifier = out[in.name].verifier_for(in.mechanism))
      *verifier =
          verifier_of_salted(scram_digests.at(in.mechanism - 1U), std::string{salted.begin(), salted.end()},
                             {salt.begin(), salt.end()}, in.iterations);
  }
  for (auto& [name, each] : out) {
    each.change.name = name;
    if (const auto valid =
            each.error_code == 0 ? protocol::access_state{}.check({{each.change}}) : result<void>{};
        !valid)
      each.refuse(number::unacceptable_credential, valid.error().message);
  }
  return out;
}

} // namespace

template <>
kj::Promise<answer>
describe_user_scram_credentials_handler::handle(exchange x, describe_user_scram_credentials_request asked) {
  const auto state = x.to().routes()->access;
  std::set<std::string> names;
  if (asked.users)
    for (const auto& user : *asked.users)
      names.insert(user.name);
  if (names.size() > protocol::users_max)
    return closing({ec::malformed_message, "the request names more users than a cluster has"});
  if (names.empty())
    for (const auto& [name, account] : state->users)
      if (account.has_password()) names.insert(name);
  describe_user_scram_credentials_response out;
  for (const auto& name : names) {
    auto& told = out.results.emplace_back();
    told.user = name;
    const auto user = state->users.find(name);
    for (size_t i = 0; user != state->users.end() && i < scram_digests.size(); ++i)
      if (const auto iterations = user->second.verifiers[i].iterations; iterations > 0)
        told.credentials.push_back({static_cast<int8_t>(i + 1), iterations});
    if (told.credentials.empty()) told.error_code = +number::resource_not_found;
  }
  return in_room(x, [x, out = std::move(out)] { return reply(x, out); });
}

template <>
kj::Promise<answer> alter_user_scram_credentials_handler::handle(exchange x,
                                                                 alter_user_scram_credentials_request asked) {
  if (asked.deletions.size() + asked.upsertions.size() > protocol::access_change_entries_max)
    return closing({ec::malformed_message, "the request changes too many passwords"});
  auto changes = read_credential_changes(asked, *x.to().routes()->access);
  const auto allowed = x.to().security() == nullptr
                           ? api::no_security()
                           : api::permit(x.to(), api::rights::change_access, resource_kind::cluster);
  access_changed valid;
  for (const auto& [name, each] : changes)
    if (allowed && each.error_code == 0) valid.users.push_back(each.change);
  auto finish = [x, allowed, changes = std::move(changes)](const result<void>& done) {
    alter_user_scram_credentials_response out;
    for (const auto& [name, each] : changes)
      if (allowed && each.error_code != 0)
        out.results.push_back({name, each.error_code, each.error_message});
      else if (!done)
        out.results.push_back(
            {name, x.to().security() == nullptr ? +number::security_disabled : x.number_of(done.error().code),
             client_text(done.error())});
      else
        out.results.push_back({name, 0, std::nullopt});
    return reply(x, out);
  };
  if (valid.users.empty()) return finish(allowed);
  return x.to()
      .change_access(std::move(valid))
      .then([finish = std::move(finish)](const result<controller_outcome>& done) {
        return finish(done ? result<void>{} : done.error());
      });
}

} // namespace pessoa::kafka
