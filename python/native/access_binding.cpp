// Users, rules and quotas. Python names operations, resources and kinds of quotas as the command does.
#include "python/native/bindings.hpp"

#include <nanobind/stl/tuple.h>
#include <nanobind/stl/variant.h>

#include <algorithm>

namespace pessoa::python {

namespace {

using client::access_admin;
using optional_text = std::optional<std::string>;
// The fields of pessoa.types.Rule.
using rule_fields = std::tuple<std::string, std::string, std::string, std::string, bool, std::string, bool>;
using rule_list = std::vector<rule_fields>;
using typed_rate = std::variant<double, std::string>;

template <class Method, class... Arguments>
future call_access(const connection& connected, Method method, Arguments... arguments) {
  return connected.submit([=, of = access_admin{connected.cluster}] { return (of.*method)(arguments...); });
}

// The values of these enumerations are consecutive.
template <class Enum>
Enum value_named(const std::string& name, const char* what, Enum first, Enum last) {
  std::string known;
  for (auto number = static_cast<int>(first); number <= static_cast<int>(last); ++number) {
    const auto value = static_cast<Enum>(number);
    if (name_of(value) == name) return value;
    known.append(known.empty() ? "" : ", ").append(name_of(value));
  }
  client::error unknown{ec::invalid_argument, "there is no " + std::string{what} + " '" + name + "'"};
  unknown.hint = "use one of " + known;
  raise_error(unknown);
}

client::acl_rule to_rule(const rule_fields& fields) {
  const auto& [user, operation, resource, name, deny, host, literal] = fields;
  return {user,
          value_named(operation, "operation", access_operation::all, access_operation::idempotent_write),
          value_named(resource, "resource", resource_kind::topic, resource_kind::transactional_id),
          name,
          deny,
          host,
          literal};
}

std::vector<client::acl_rule> to_rules(const rule_list& rules) {
  std::vector<client::acl_rule> out(rules.size());
  std::ranges::transform(rules, out.begin(), to_rule);
  return out;
}

quota_kind to_quota_kind(const std::string& name) {
  return value_named(name, "quota", quota_kinds.front(), quota_kinds.back());
}

double to_rate(const typed_rate& typed, quota_kind kind) {
  if (const auto* number = std::get_if<double>(&typed)) return *number;
  return value_or_raise(client::parse_quota_rate(kind, std::get<std::string>(typed)));
}

void bind_users(nb::class_<connection>& type) {
  type.def("list_users", [](const connection& c) { return call_access(c, &access_admin::list_users); })
      .def("create_user",
           [](const connection& c, const std::string& name, const optional_text& password, bool admin,
              const rule_list& rules) {
             return call_access(c, &access_admin::create_user,
                                client::new_user{name, password, admin, to_rules(rules)});
           })
      .def("alter_user",
           [](const connection& c, const std::string& name, const optional_text& password,
              std::optional<bool> admin) {
             return call_access(c, &access_admin::alter_user, client::user_update{name, password, admin});
           })
      .def("delete_user",
           [](const connection& c, const std::string& name) {
             return call_access(c, &access_admin::delete_user, name);
           })
      .def("certificate_authority",
           [](const connection& c) { return call_access(c, &access_admin::certificate_authority); });
}

void bind_rules(nb::class_<connection>& type) {
  type.def("list_rules", [](const connection& c) { return call_access(c, &access_admin::list_rules); })
      .def("add_rules",
           [](const connection& c, const rule_list& rules) {
             return call_access(c, &access_admin::add_rules, to_rules(rules));
           })
      .def("remove_rules",
           [](const connection& c, const rule_list& rules) {
             return call_access(c, &access_admin::remove_rules, to_rules(rules));
           })
      .def("check_access", [](const connection& c, const rule_fields& question) {
        return call_access(c, &access_admin::check_access, to_rule(question));
      });
}

void bind_quotas(nb::class_<connection>& type) {
  type.def("list_quotas", [](const connection& c) { return call_access(c, &access_admin::list_quotas); })
      .def("set_quota",
           [](const connection& c, const optional_text& user, const optional_text& client_id,
              const std::string& name, const typed_rate& rate) {
             const auto kind = to_quota_kind(name);
             return call_access(c, &access_admin::set_quota,
                                client::quota_info{{user, client_id}, kind, to_rate(rate, kind)});
           })
      .def("remove_quota", [](const connection& c, const optional_text& user, const optional_text& client_id,
                              const optional_text& name) {
        return call_access(c, &access_admin::remove_quota, client::quota_entity{user, client_id},
                           name ? std::optional{to_quota_kind(*name)} : std::nullopt);
      });
}

} // namespace

void bind_access(nb::class_<connection>& type) {
  bind_users(type);
  bind_rules(type);
  bind_quotas(type);
}

} // namespace pessoa::python
