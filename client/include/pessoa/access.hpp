// Users, access rules and quotas. Calls wait and fail as those of pessoa/admin.hpp do. Each change is atomic. The node
// that answered applies it at once, and the others a moment later.
//
//   pessoa::client::access_admin access{*cluster};
//   const acl_rule may_write{"app", access_operation::write, resource_kind::topic, "orders"};
//   access.create_user({.name = "app", .password = "...", .rules = {may_write}}).value();
//
// Users and rules need a secured cluster; quotas do not. pessoa/client.hpp does not include this header.
#pragma once

#include "pessoa/cluster.hpp"
#include "schema/access/access_records.hpp"

#include <optional>
#include <string>
#include <vector>

namespace pessoa::client {

using pessoa::access_operation;
using pessoa::quota_kind;
using pessoa::resource_kind;

struct acl_rule {
  std::string user; // "app", the subject of a certificate, or "*" for all
  access_operation operation = access_operation::describe;
  resource_kind resource = resource_kind::topic;
  std::string name = {};  // "orders", the prefix "pay*", or "*" for all; empty for the cluster
  bool deny = false;      // wins over all rules that allow
  std::string host = "*"; // an address, or a network such as 10.0.0.0/8
  bool literal = false;   // the '*' that ends a longer name is part of that name

  friend bool operator==(const acl_rule&, const acl_rule&) = default;
};

struct access_verdict {
  bool allowed = false;
  std::string reason;
};

struct user_info {
  std::string name;
  bool admin = false;
  std::vector<std::string> mechanisms; // "SCRAM-SHA-256", "SCRAM-SHA-512"; empty: it has no password
};

struct new_user {
  std::string name;
  std::optional<std::string> password = {}; // none: it logs in with a certificate or a token
  bool admin = false;                       // may do everything
  std::vector<acl_rule> rules = {};         // added together with the user
};

struct user_update {
  std::string name;
  std::optional<std::string> password = {}; // connections with the former one end
  std::optional<bool> admin = {};
};

// A user, a client id, or both. "*" stands for each one that has no quota of its own.
struct quota_entity {
  std::optional<std::string> user = {}, client_id = {};

  friend bool operator==(const quota_entity&, const quota_entity&) = default;
};

struct quota_info {
  quota_entity entity;
  quota_kind kind = quota_kind::produce_bytes;
  double rate = 0; // bytes or partitions in a second, on each node
};

// A rate as the command takes it: "10MiB" or "10MiB/s" for bytes, "2.5" for partitions. Error: invalid_argument.
result<double> parse_quota_rate(quota_kind kind, const std::string& text);

class access_admin {
public:
  explicit access_admin(cluster on) : cluster_(std::move(on)) {}

  // -- users. Only salted hashes of a password leave this process ---
  // In order of name.
  [[nodiscard]] result<std::vector<user_info>> list_users() const;
  // Error: invalid_argument (it exists, or its name, password or a rule is refused).
  [[nodiscard]] result<void> create_user(const new_user& user) const;
  // Error: not_found.
  [[nodiscard]] result<void> alter_user(const user_update& update) const;
  // Also removes the rules that allow it something. Denials stay, because a certificate with its name still logs in.
  // Error: not_found.
  [[nodiscard]] result<void> delete_user(const std::string& name) const;
  // The certificates that clients must trust, in PEM. Empty if the nodes show the operator's own certificate.
  [[nodiscard]] result<std::string> certificate_authority() const;

  // -- rules ---
  [[nodiscard]] result<std::vector<acl_rule>> list_rules() const;
  // A rule that exists is no error. Error: invalid_argument.
  [[nodiscard]] result<void> add_rules(const std::vector<acl_rule>& rules) const;
  // Error: not_found, if one of them does not exist; then none is removed.
  [[nodiscard]] result<void> remove_rules(const std::vector<acl_rule>& rules) const;
  // Whether the user may do this to the resource of exactly this name, from the address `question.host`.
  [[nodiscard]] result<access_verdict> check_access(const acl_rule& question) const;

  // -- quotas ---
  [[nodiscard]] result<std::vector<quota_info>> list_quotas() const;
  // Error: invalid_argument (no entity, or a rate that is not above 0).
  [[nodiscard]] result<void> set_quota(const quota_info& quota) const;
  // Removes the entity's quota of this kind, or all of its quotas. Error: not_found.
  [[nodiscard]] result<void> remove_quota(const quota_entity& entity,
                                          std::optional<quota_kind> kind = {}) const;

private:
  cluster cluster_;
};

} // namespace pessoa::client
