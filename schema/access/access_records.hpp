// Users, access rules, quotas and the mode, as the metadata log has them. docs/security.md
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa {

// The numbers of these two are Kafka's, and are stored.
enum class access_operation : uint8_t {
  all = 2,
  read,
  write,
  create,
  remove,
  alter,
  describe,
  cluster_action,
  describe_configs,
  alter_configs,
  idempotent_write
};
enum class resource_kind : uint8_t { topic = 2, group, cluster, transactional_id };

inline constexpr std::string_view cluster_resource = "kafka-cluster", anonymous_principal = "User:ANONYMOUS";

std::string_view name_of(access_operation operation); // "describe-configs"; empty for a number that is none
std::string_view name_of(resource_kind kind);         // "transactional-id"; likewise
std::optional<access_operation> operation_named(std::string_view name);
std::optional<resource_kind> resource_named(std::string_view name);

struct access_rule {
  std::string principal; // "User:app", or "User:*"
  resource_kind kind = resource_kind::topic;
  std::string name; // "*" is every name, unless `prefixed`
  bool prefixed = false;
  access_operation operation = access_operation::all;
  bool deny = false;
  std::string host = "*"; // an address, or a network such as 10.0.0.0/8

  friend auto operator<=>(const access_rule&, const access_rule&) = default;
};
// "allow User:app: read on topic 'pay*'"
std::string to_string(const access_rule& rule);

// What the server keeps of a password (RFC 5802). The password cannot be computed from it.
struct scram_verifier {
  std::string salt;
  int32_t iterations = 0; // 0: there is none
  std::string stored_key, server_key;

  friend bool operator==(const scram_verifier&, const scram_verifier&) = default;
};

// Creates or changes a user. What is not given stays.
struct user_change {
  enum class action : uint8_t { put, create, alter, remove }; // put: whether the user exists or not
  std::string name;
  action what = action::put;
  std::optional<bool> admin = {};
  std::array<std::optional<scram_verifier>, 2> verifiers = {}; // by digest_kind
  // Tells the user from earlier ones of its name: the controller's metadata index at its creation. 0: from before feature level 6.
  int64_t created = 0;

  friend bool operator==(const user_change&, const user_change&) = default;
};

// The numbers of these two are stored.
enum class quota_kind : uint8_t { produce_bytes, consume_bytes, mutations };
// `permissive` records what `enforcing` refuses.
enum class security_mode : uint8_t { none, permissive, enforcing };

inline constexpr std::array quota_kinds{quota_kind::produce_bytes, quota_kind::consume_bytes,
                                        quota_kind::mutations};

std::string_view name_of(quota_kind kind); // Kafka's: "producer_byte_rate"
std::optional<quota_kind> quota_named(std::string_view name);
std::string_view name_of(security_mode mode); // "open" for none

// A name that is absent does not matter. An empty one is the default: it stands for each name that has no quota of its own.
struct quota_key {
  std::optional<std::string> user, client_id;
  quota_kind kind = quota_kind::produce_bytes;

  friend auto operator<=>(const quota_key&, const quota_key&) = default;
};
// "producer_byte_rate of user 'app' with each client id"
std::string to_string(const quota_key& key);

struct quota_change {
  quota_key key;
  double rate = 0; // for each second and node; 0 removes the quota

  friend bool operator==(const quota_change&, const quota_change&) = default;
};

// One atomic change: a request to the controller, and then a record of its log. Rules are removed first.
struct access_changed {
  std::vector<user_change> users;
  std::vector<access_rule> added = {}, removed = {};
  std::vector<quota_change> quotas = {};
  security_mode mode = security_mode::none; // none: as it is
  // With `permissive`: a user has chosen it, so the cluster does not enforce by itself. The controller sets it.
  bool relaxed = false;

  [[nodiscard]] size_t entries() const {
    return users.size() + added.size() + removed.size() + quotas.size();
  }
  friend bool operator==(const access_changed&, const access_changed&) = default;
};

} // namespace pessoa
