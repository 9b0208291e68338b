#include "schema/access/access_records.hpp"

#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>
#include <span>

namespace pessoa {

namespace {

// Both begin at number 2.
constexpr size_t first_number = 2;
constexpr std::string_view operation_names[] = {"all",
                                                "read",
                                                "write",
                                                "create",
                                                "delete",
                                                "alter",
                                                "describe",
                                                "cluster-action",
                                                "describe-configs",
                                                "alter-configs",
                                                "idempotent-write"};
constexpr std::string_view resource_names[] = {"topic", "group", "cluster", "transactional-id"};

template <class Enum>
std::string_view name_in(std::span<const std::string_view> names, Enum value) {
  const auto index = static_cast<size_t>(value) - first_number;
  return index < names.size() ? names[index] : "";
}

template <class Enum>
std::optional<Enum> value_in(std::span<const std::string_view> names, std::string_view name) {
  const auto index = static_cast<size_t>(std::ranges::find(names, name) - names.begin());
  return index < names.size() ? std::optional{static_cast<Enum>(index + first_number)} : std::nullopt;
}

} // namespace

std::string_view name_of(access_operation operation) { return name_in(operation_names, operation); }
std::string_view name_of(resource_kind kind) { return name_in(resource_names, kind); }
std::optional<access_operation> operation_named(std::string_view name) {
  return value_in<access_operation>(operation_names, name);
}
std::optional<resource_kind> resource_named(std::string_view name) {
  return value_in<resource_kind>(resource_names, name);
}

std::string to_string(const access_rule& rule) {
  return joined(rule.deny ? "deny " : "allow ", rule.principal, ": ", name_of(rule.operation), " on ",
                name_of(rule.kind),
                rule.kind == resource_kind::cluster
                    ? ""
                    : " " + pessoa::quoted(rule.name + (rule.prefixed ? "*" : ""), 260),
                rule.host == "*" ? "" : " from " + rule.host);
}

std::string_view name_of(quota_kind kind) {
  return kind == quota_kind::produce_bytes   ? "producer_byte_rate"
         : kind == quota_kind::consume_bytes ? "consumer_byte_rate"
                                             : "controller_mutation_rate";
}

std::optional<quota_kind> quota_named(std::string_view name) {
  for (const auto kind : quota_kinds)
    if (name_of(kind) == name) return kind;
  return std::nullopt;
}

std::string_view name_of(security_mode mode) {
  return mode == security_mode::enforcing    ? "enforcing"
         : mode == security_mode::permissive ? "permissive"
                                             : "open";
}

std::string to_string(const quota_key& key) {
  const auto part = [](const std::string& what, const std::optional<std::string>& name) {
    return !name ? "" : name->empty() ? "each " + what : what + ' ' + pessoa::quoted(*name);
  };
  return std::string{name_of(key.kind)} + " of " + part("user", key.user)
         + (key.user && key.client_id ? " with " : "") + part("client id", key.client_id);
}

} // namespace pessoa
