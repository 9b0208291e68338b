// DescribeAcls, CreateAcls and DeleteAcls. The valid entries of a request are one atomic change.
#include "api/user_listing.hpp"
#include "kafka/handlers/handlers.hpp"
#include "schema/access/match_checks.hpp"

namespace pessoa::kafka {

namespace {

// Kafka's numbers.
constexpr int8_t acl_any = 1, pattern_match = 2, pattern_literal = 3, pattern_prefixed = 4, acl_deny = 2,
                 acl_allow = 3;

int8_t pattern_type_of(const access_rule& rule) { return rule.prefixed ? pattern_prefixed : pattern_literal; }
int8_t permission_of(const access_rule& rule) { return rule.deny ? acl_deny : acl_allow; }

template <class Filter>
bool filter_matches(const Filter& filter, const access_rule& rule) {
  const auto fits = [](int8_t wanted, auto actual) {
    return wanted == acl_any || wanted == static_cast<int8_t>(actual);
  };
  const auto& name = filter.resource_name;
  const bool is_for_name =
      filter.pattern_type == pattern_match
          ? !name || (rule.prefixed ? name->starts_with(rule.name) : rule.name == "*" || rule.name == *name)
          : fits(filter.pattern_type, pattern_type_of(rule)) && name.value_or(rule.name) == rule.name;
  return is_for_name && fits(filter.resource_type, rule.kind) && fits(filter.operation, rule.operation)
         && fits(filter.permission_type, permission_of(rule))
         && filter.principal.value_or(rule.principal) == rule.principal
         && filter.host.value_or(rule.host) == rule.host;
}

template <class Entry>
void write_acl_resource(const access_rule& rule, Entry& out) {
  out.resource_type = static_cast<int8_t>(rule.kind);
  out.resource_name = rule.name;
  out.pattern_type = pattern_type_of(rule);
}

template <class Entry>
void write_acl_entry(const access_rule& rule, Entry& out) {
  out.principal = rule.principal;
  out.host = rule.host;
  out.operation = static_cast<int8_t>(rule.operation);
  out.permission_type = permission_of(rule);
}

template <class Entry>
void write_acl_error(const exchange& x, const error& why, Entry& out) {
  out.error_code = x.to().security() == nullptr ? +number::security_disabled : x.number_of(why.code);
  out.error_message = client_text(why);
}

result<void> permit_acl_change(const api::front& to) {
  return to.security() == nullptr ? api::no_security()
                                  : api::permit(to, api::rights::change_access, resource_kind::cluster);
}

result<access_rule> read_creation(const create_acls_request::creation& in, const user_list& users) {
  if ((in.pattern_type != pattern_literal && in.pattern_type != pattern_prefixed)
      || (in.permission_type != acl_deny && in.permission_type != acl_allow))
    return error{ec::invalid_argument, "a rule is literal or prefixed, and allows or denies"};
  access_rule rule{in.principal,
                   static_cast<resource_kind>(in.resource_type),
                   in.resource_name,
                   in.pattern_type == pattern_prefixed,
                   static_cast<access_operation>(in.operation),
                   in.permission_type == acl_deny,
                   in.host};
  PESSOA_CHECK(protocol::check_rule(rule));
  // Kafka stores any rule, so programs count on that. Only a denial that matches nothing does harm in silence.
  if (rule.deny) PESSOA_CHECK(check_can_match(rule, users));
  return rule;
}

// A failure goes to the results that have no error yet.
template <class Response>
kj::Promise<answer> change_acls(const exchange& x, access_changed change, Response out) {
  if (change == access_changed{}) return reply(x, out);
  return x.to()
      .change_access(std::move(change))
      .then([x, out = std::move(out)](const result<controller_outcome>& done) mutable {
        for (auto& entry : out.results)
          if (!done && entry.error_code == 0) write_acl_error(x, done.error(), entry = {});
        return reply(x, out);
      });
}

// Each entry has a message in the answer, and a filter is compared with every rule.
result<void> check_acl_count(size_t count) {
  if (count <= protocol::access_change_entries_max) return {};
  return {ec::malformed_message, "a request has at most "
                                     + std::to_string(protocol::access_change_entries_max)
                                     + " rules or filters"};
}

} // namespace

template <>
kj::Promise<answer> describe_acls_handler::handle(exchange x, describe_acls_request asked) {
  return in_room(x, [x, asked = std::move(asked), state = x.to().routes()->access] {
    describe_acls_response out;
    if (x.to().security() == nullptr) write_acl_error(x, api::no_security(), out);
    std::map<std::tuple<resource_kind, std::string, bool>, describe_acls_response::resource> resources;
    for (const auto& rule : state->rules) {
      if (out.error_code != 0 || !filter_matches(asked, rule)) continue;
      auto& resource = resources[{rule.kind, rule.name, rule.prefixed}];
      write_acl_resource(rule, resource);
      write_acl_entry(rule, resource.acls.emplace_back());
    }
    for (auto& [key, resource] : resources)
      out.resources.push_back(std::move(resource));
    return reply(x, out);
  });
}

template <>
kj::Promise<answer> create_acls_handler::handle(exchange x, create_acls_request asked) {
  if (const auto count = check_acl_count(asked.creations.size()); !count) return closing(count.error());
  const auto allowed = permit_acl_change(x.to());
  const auto users = api::list_users(*x.to().routes()->access);
  create_acls_response out;
  access_changed change;
  for (const auto& in : asked.creations) {
    auto& told = out.results.emplace_back();
    if (const auto rule = allowed ? read_creation(in, users) : allowed.error())
      change.added.push_back(*rule);
    else
      write_acl_error(x, rule.error(), told);
  }
  return change_acls(x, std::move(change), std::move(out));
}

// A rule is reported for the first filter that matches it.
template <>
kj::Promise<answer> delete_acls_handler::handle(exchange x, delete_acls_request asked) {
  if (const auto count = check_acl_count(asked.filters.size()); !count) return closing(count.error());
  const auto allowed = permit_acl_change(x.to());
  delete_acls_response out;
  out.results.resize(asked.filters.size());
  if (!allowed) {
    for (auto& told : out.results)
      write_acl_error(x, allowed.error(), told);
    return reply(x, out);
  }
  access_changed change;
  const auto state = x.to().routes()->access;
  for (const auto& rule : state->rules) {
    const auto filter =
        std::ranges::find_if(asked.filters, [&rule](const auto& each) { return filter_matches(each, rule); });
    if (filter == asked.filters.end()) continue;
    auto& told = out.results[static_cast<size_t>(filter - asked.filters.begin())].acls.emplace_back();
    write_acl_resource(rule, told);
    write_acl_entry(rule, told);
    change.removed.push_back(rule);
  }
  return change_acls(x, std::move(change), std::move(out));
}

} // namespace pessoa::kafka
