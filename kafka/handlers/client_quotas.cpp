// DescribeClientQuotas and AlterClientQuotas, for users and client ids. A null name is the default one.
#include "kafka/handlers/handlers.hpp"

#include <bit>

namespace pessoa::kafka {

namespace {

constexpr std::string_view user_entity = "user", client_entity = "client-id", address_entity = "ip";
constexpr int8_t match_exact = 0, match_default = 1, match_any = 2;

using quota_filter = describe_client_quotas_request;

error unknown_entity(const std::string& type) {
  return {ec::invalid_argument,
          "the entity type " + pessoa::quoted(type) + " is neither user nor client-id, or is given twice"};
}

// Kafka's tools also ask for those of addresses, of which there are none.
result<void> check_quota_filter(const quota_filter& filter) {
  std::set<std::string_view> types;
  for (const auto& part : filter.components) {
    if ((part.entity_type != user_entity && part.entity_type != client_entity
         && part.entity_type != address_entity)
        || !types.insert(part.entity_type).second)
      return unknown_entity(part.entity_type);
    if (part.match_type < match_exact || part.match_type > match_any
        || (part.match_type == match_exact) != part.match.has_value())
      return {ec::invalid_argument, "a filter has a name if it matches exactly, and else none"};
  }
  return {};
}

bool quota_matches(const quota_filter& filter, const quota_key& key) {
  for (const auto& part : filter.components) {
    const auto name = part.entity_type == user_entity     ? key.user
                      : part.entity_type == client_entity ? key.client_id
                                                          : std::nullopt;
    if (!name || (part.match_type == match_default && !name->empty())
        || (part.match_type == match_exact && (name->empty() || name != part.match)))
      return false;
  }
  return !filter.strict || filter.components.size() == (key.user ? 1U : 0U) + (key.client_id ? 1U : 0U);
}

template <class Parts>
void write_quota_entity(const quota_key& key, Parts& out) {
  for (const auto& [type, name] : {std::pair{user_entity, key.user}, {client_entity, key.client_id}})
    if (name) out.push_back({std::string{type}, name->empty() ? std::nullopt : name});
}

result<std::vector<quota_change>> read_quota_changes(const alter_client_quotas_request::entry& in) {
  // A quota that cannot exist here can be removed.
  if (in.entity.size() == 1 && in.entity.front().entity_type == address_entity
      && std::ranges::all_of(in.operations, [](const auto& operation) { return operation.remove; }))
    return std::vector<quota_change>{};
  quota_key key;
  for (const auto& part : in.entity) {
    auto& name = part.entity_type == user_entity ? key.user : key.client_id;
    if ((part.entity_type != user_entity && part.entity_type != client_entity) || name)
      return unknown_entity(part.entity_type);
    if (part.entity_name == "")
      return error{ec::invalid_argument, "an entity's name is empty: the default one is null"};
    name = part.entity_name.value_or("");
  }
  std::vector<quota_change> out;
  for (const auto& operation : in.operations) {
    const auto kind = quota_named(operation.key);
    if (!kind && operation.remove) continue;
    if (!kind || std::ranges::any_of(out, [kind](const auto& earlier) { return earlier.key.kind == kind; }))
      return error{ec::invalid_argument, pessoa::quoted(operation.key)
                                             + " is given twice, or is not one of producer_byte_rate, "
                                               "consumer_byte_rate, controller_mutation_rate"};
    key.kind = *kind;
    out.push_back({key, operation.remove ? 0 : std::bit_cast<double>(operation.value_bits)});
    if (!operation.remove && out.back().rate == 0) return error{ec::invalid_argument, "a quota is above 0"};
    PESSOA_CHECK(protocol::check_quota(out.back()));
  }
  return out;
}

void write_quota_error(const exchange& x, const error& why, alter_client_quotas_response::outcome& out) {
  out.error_code = x.number_of(why.code);
  out.error_message = client_text(why);
}

} // namespace

template <>
kj::Promise<answer> describe_client_quotas_handler::handle(exchange x, describe_client_quotas_request asked) {
  return in_room(x, [x, asked = std::move(asked), state = x.to().routes()->access] {
    describe_client_quotas_response out;
    if (const auto valid = check_quota_filter(asked); !valid) {
      out.error_code = x.number_of(valid.error().code);
      out.error_message = client_text(valid.error());
      return reply(x, out);
    }
    auto& entries = out.entries.emplace();
    const quota_key* last = nullptr;
    for (const auto& [key, rate] : state->quotas) {
      if (!quota_matches(asked, key)) continue;
      if (last == nullptr || last->user != key.user || last->client_id != key.client_id)
        write_quota_entity(key, entries.emplace_back().entity);
      entries.back().values.push_back({std::string{name_of(key.kind)}, std::bit_cast<int64_t>(rate)});
      last = &key;
    }
    return reply(x, out);
  });
}

template <>
kj::Promise<answer> alter_client_quotas_handler::handle(exchange x, alter_client_quotas_request asked) {
  if (asked.entries.size() * quota_kinds.size() > protocol::access_change_entries_max)
    return closing({ec::malformed_message, "the request changes too many quotas"});
  const auto allowed = x.to().permit_access_change({.users = {}, .quotas = {quota_change{}}});
  alter_client_quotas_response out;
  access_changed change;
  for (const auto& in : asked.entries) {
    auto& told = out.results.emplace_back();
    for (const auto& part : in.entity)
      told.entity.push_back({part.entity_type, part.entity_name});
    if (const auto quotas = allowed ? read_quota_changes(in) : allowed.error())
      change.quotas.insert(change.quotas.end(), quotas->begin(), quotas->end());
    else
      write_quota_error(x, quotas.error(), told);
  }
  if (asked.validate_only || change.quotas.empty()) return reply(x, out);
  return x.to()
      .change_access(std::move(change))
      .then([x, out = std::move(out)](const result<controller_outcome>& done) mutable {
        for (auto& told : out.results)
          if (!done && told.error_code == 0) write_quota_error(x, done.error(), told);
        return reply(x, out);
      });
}

} // namespace pessoa::kafka
