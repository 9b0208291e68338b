// The rights that each operation needs, whichever protocol asks for it. A protocol names the operation and the resources in its
// request, and never a right. docs/reference/access-rights.md
#pragma once

#include "api/front.hpp"

namespace pessoa::api {

// The right that an operation needs on each resource of a kind that its request names.
struct needs {
  std::optional<access_operation> cluster = {}, transactional_id = {}, group = {}, topic = {};

  [[nodiscard]] constexpr std::optional<access_operation> on(resource_kind kind) const {
    return kind == resource_kind::topic              ? topic
           : kind == resource_kind::group            ? group
           : kind == resource_kind::transactional_id ? transactional_id
                                                     : cluster;
  }
};

namespace rights {

using op = access_operation;

// -- topics and records. Creation, deletion and producer ids accept one of several rights: see front::permit_creation() ---
inline constexpr needs see_topic{.topic = op::describe}; // also its offsets and epochs
inline constexpr needs produce{.topic = op::write};
inline constexpr needs fetch{.topic = op::read};
inline constexpr needs describe_producers{.topic = op::read};
inline constexpr needs delete_records{.topic = op::remove};
inline constexpr needs compact_topic{.topic = op::remove}; // also to see its progress
inline constexpr needs add_partitions{.topic = op::alter};
inline constexpr needs see_columns{.topic = op::read};
inline constexpr needs publish_columns{.topic = op::write};
inline constexpr needs replace_columns{.topic = op::alter}; // or, during a restore, alter on the cluster
inline constexpr needs hand_over_topic{.topic = op::alter}; // likewise; also to change its isolation

// -- settings: a request names one of the three resources ---
// A topic's metadata in the RPC protocol has its settings, so see_topic shows them there: producers, streams and backups read them.
inline constexpr needs see_settings{
    .cluster = op::describe_configs, .group = op::describe_configs, .topic = op::describe_configs};
inline constexpr needs change_settings{
    .cluster = op::alter_configs, .group = op::alter_configs, .topic = op::alter_configs};

// -- groups ---
inline constexpr needs see_group{.group = op::describe};
inline constexpr needs stay_in_group{.group = op::read};
inline constexpr needs join_group{.group = op::read, .topic = op::describe};
inline constexpr needs fetch_offsets{.group = op::describe, .topic = op::describe};
inline constexpr needs commit_offsets{.group = op::read, .topic = op::read};
inline constexpr needs delete_offsets{.group = op::remove, .topic = op::read};
inline constexpr needs delete_group{.group = op::remove};

// -- queues; their other operations are those of groups ---
inline constexpr needs work_in_queue{.group = op::read, .topic = op::read};
// The settings of dead letters let records flow from the queue's topics to the target.
inline constexpr needs dead_letter_source{.topic = op::read};
inline constexpr needs dead_letter_target{.topic = op::write};

// -- transactions ---
inline constexpr needs see_transaction{.transactional_id = op::describe};
inline constexpr needs run_transaction{.transactional_id = op::write}; // begin, commit or abort
inline constexpr needs produce_in_transaction{.transactional_id = op::write, .topic = produce.topic};
inline constexpr needs claim_topic = produce_in_transaction; // also to share it
inline constexpr needs commit_offsets_in_transaction{
    .transactional_id = op::write, .group = commit_offsets.group, .topic = commit_offsets.topic};

// -- the cluster ---
inline constexpr needs see_cluster{.cluster = op::describe};  // health, metrics, moves, disks, the quorum
inline constexpr needs operate_cluster{.cluster = op::alter}; // moves, elections, nodes, backups
inline constexpr needs verify_replicas{.cluster = op::describe, .topic = op::read};
inline constexpr needs restore_records{.cluster = op::alter, .topic = op::write};
inline constexpr needs see_access{.cluster = op::describe};
inline constexpr needs change_access{.cluster = op::alter};
inline constexpr needs see_quotas{.cluster = op::describe_configs};
inline constexpr needs change_quotas{.cluster = op::alter_configs};

} // namespace rights

// Each of these checks what the operation needs on one resource. Errors: those of front::permit().
inline result<void> permit(const front& to, const needs& operation, resource_kind kind,
                           std::string_view name = cluster_resource) {
  const auto right = operation.on(kind);
  return right ? to.permit(*right, kind, name) : result<void>{};
}
inline result<void> permit(const front& to, const needs& operation, const topic_id& topic) {
  return operation.topic ? to.permit(*operation.topic, topic) : result<void>{};
}
// For a request that does not name its resource, and for a pattern.
result<void> permit_some(const front& to, const needs& operation, resource_kind kind);
result<void> permit_all(const front& to, const needs& operation, resource_kind kind);

// For listings: a denial is not logged.
[[nodiscard]] inline bool may(const front& to, const needs& operation, resource_kind kind,
                              std::string_view name = cluster_resource) {
  const auto right = operation.on(kind);
  return !right || to.may(*right, kind, name);
}
[[nodiscard]] inline bool sees_topic(const front& to, std::string_view name) {
  return may(to, rights::see_topic, resource_kind::topic, name);
}
[[nodiscard]] inline bool sees_transaction(const front& to, std::string_view id) {
  return may(to, rights::see_transaction, resource_kind::transactional_id, id);
}

const needs& needs_of(const protocol::group_request& request);
const needs& needs_of(const protocol::transaction_request& request);

// Each part of the request needs the right of Kafka's API for that part.
result<void> permit_change(const front& to, const alter_topic_request& request);
result<void> permit_change(const front& to, const create_topic_request& request);
result<void> permit_change(const front& to, const operator_request& request);
// For a change that the restore of a topic may make too, with its right on the cluster.
result<void> permit_or_restore(const front& to, const needs& operation, const topic_id& topic);
// To abort a transaction that is known only by its producer and a partition.
result<void> permit_abort_in_partition(const front& to);

} // namespace pessoa::api
