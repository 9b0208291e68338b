// All handlers: the list that the server looks up. Each is defined in the file of its name.
#pragma once

#include "kafka/handlers/handler.hpp"
#include "kafka/messages/all.hpp"

namespace pessoa::kafka {

using produce_handler = handler<produce_request, 0, 12>;
using fetch_handler = handler<fetch_request, 4, 16>;
using list_offsets_handler = handler<list_offsets_request, 1, 10>;
using metadata_handler = handler<metadata_request, 0, 12>;
using find_coordinator_handler = handler<find_coordinator_request, 0, 4>;
using api_versions_handler = handler<api_versions_request, 0, 4>;
using create_topics_handler = handler<create_topics_request, 2, 7>;
using delete_topics_handler = handler<delete_topics_request, 1, 6>;
using delete_records_handler = handler<delete_records_request, 0, 2>;
using init_producer_id_handler = handler<init_producer_id_request, 0, 5>;
using offset_for_leader_epoch_handler = handler<offset_for_leader_epoch_request, 2, 4>;
using describe_configs_handler = handler<describe_configs_request, 0, 4>;
using alter_configs_handler = handler<alter_configs_request, 0, 2>;
using incremental_alter_configs_handler = handler<incremental_alter_configs_request, 0, 1>;
using describe_log_dirs_handler = handler<describe_log_dirs_request, 0, 4>;
using create_partitions_handler = handler<create_partitions_request, 0, 3>;
using offset_commit_handler = handler<offset_commit_request, 1, 9>;
using offset_fetch_handler = handler<offset_fetch_request, 1, 9>;
using join_group_handler = handler<join_group_request, 0, 9>;
using heartbeat_handler = handler<heartbeat_request, 0, 4>;
using leave_group_handler = handler<leave_group_request, 0, 5>;
using sync_group_handler = handler<sync_group_request, 0, 5>;
using describe_groups_handler = handler<describe_groups_request, 0, 5>;
using list_groups_handler = handler<list_groups_request, 0, 5>;
using delete_groups_handler = handler<delete_groups_request, 0, 2>;
using offset_delete_handler = handler<offset_delete_request, 0, 0>;
using describe_cluster_handler = handler<describe_cluster_request, 0, 1>;
using consumer_group_heartbeat_handler = handler<consumer_group_heartbeat_request, 0, 1>;
using consumer_group_describe_handler = handler<consumer_group_describe_request, 0, 1>;
using elect_leaders_handler = handler<elect_leaders_request, 0, 2>;
using alter_partition_reassignments_handler = handler<alter_partition_reassignments_request, 0, 1>;
using list_partition_reassignments_handler = handler<list_partition_reassignments_request, 0, 0>;
using describe_quorum_handler = handler<describe_quorum_request, 0, 2>;
using unregister_broker_handler = handler<unregister_broker_request, 0, 0>;
using list_config_resources_handler = handler<list_config_resources_request, 0, 1>;
using describe_topic_partitions_handler = handler<describe_topic_partitions_request, 0, 0>;
using add_partitions_to_txn_handler = handler<add_partitions_to_txn_request, 0, 3>;
using add_offsets_to_txn_handler = handler<add_offsets_to_txn_request, 0, 4>;
using end_txn_handler = handler<end_txn_request, 0, 5>;
using write_txn_markers_handler = handler<write_txn_markers_request, 1, 1>;
using txn_offset_commit_handler = handler<txn_offset_commit_request, 0, 5>;
using describe_producers_handler = handler<describe_producers_request, 0, 0>;
using describe_transactions_handler = handler<describe_transactions_request, 0, 0>;
using list_transactions_handler = handler<list_transactions_request, 0, 1>;
using sasl_handshake_handler = handler<sasl_handshake_request, 0, 1>;
using describe_acls_handler = handler<describe_acls_request, 0, 3>;
using create_acls_handler = handler<create_acls_request, 0, 3>;
using delete_acls_handler = handler<delete_acls_request, 0, 3>;
using sasl_authenticate_handler = handler<sasl_authenticate_request, 0, 2>;
using describe_client_quotas_handler = handler<describe_client_quotas_request, 0, 1>;
using alter_client_quotas_handler = handler<alter_client_quotas_request, 0, 1>;
using describe_user_scram_credentials_handler = handler<describe_user_scram_credentials_request, 0, 0>;
using alter_user_scram_credentials_handler = handler<alter_user_scram_credentials_request, 0, 0>;
using share_group_heartbeat_handler = handler<share_group_heartbeat_request, 1, 1>;
using share_group_describe_handler = handler<share_group_describe_request, 1, 1>;
using share_fetch_handler = handler<share_fetch_request, 1, 2>;
using share_acknowledge_handler = handler<share_acknowledge_request, 1, 2>;
using describe_share_group_offsets_handler = handler<describe_share_group_offsets_request, 0, 1>;
using alter_share_group_offsets_handler = handler<alter_share_group_offsets_request, 0, 0>;
using delete_share_group_offsets_handler = handler<delete_share_group_offsets_request, 0, 0>;

// Produce has no promise, but an answer_listener. An exception is a bug: answers after it are dropped.
void serve_produce(exchange x, produce_request asked, const std::shared_ptr<answer_listener>& to);

template <>
kj::Promise<answer> fetch_handler::handle(exchange x, fetch_request asked);
template <>
kj::Promise<answer> list_offsets_handler::handle(exchange x, list_offsets_request asked);
template <>
kj::Promise<answer> metadata_handler::handle(exchange x, metadata_request asked);
template <>
kj::Promise<answer> find_coordinator_handler::handle(exchange x, find_coordinator_request asked);
template <>
kj::Promise<answer> api_versions_handler::handle(exchange x, api_versions_request asked);
template <>
kj::Promise<answer> create_topics_handler::handle(exchange x, create_topics_request asked);
template <>
kj::Promise<answer> delete_topics_handler::handle(exchange x, delete_topics_request asked);
template <>
kj::Promise<answer> delete_records_handler::handle(exchange x, delete_records_request asked);
template <>
kj::Promise<answer> init_producer_id_handler::handle(exchange x, init_producer_id_request asked);
template <>
kj::Promise<answer> offset_for_leader_epoch_handler::handle(exchange x,
                                                            offset_for_leader_epoch_request asked);
template <>
kj::Promise<answer> describe_configs_handler::handle(exchange x, describe_configs_request asked);
template <>
kj::Promise<answer> alter_configs_handler::handle(exchange x, alter_configs_request asked);
template <>
kj::Promise<answer> incremental_alter_configs_handler::handle(exchange x,
                                                              incremental_alter_configs_request asked);
template <>
kj::Promise<answer> describe_log_dirs_handler::handle(exchange x, describe_log_dirs_request asked);
template <>
kj::Promise<answer> create_partitions_handler::handle(exchange x, create_partitions_request asked);
template <>
kj::Promise<answer> describe_cluster_handler::handle(exchange x, describe_cluster_request asked);
template <>
kj::Promise<answer> offset_commit_handler::handle(exchange x, offset_commit_request asked);
template <>
kj::Promise<answer> offset_fetch_handler::handle(exchange x, offset_fetch_request asked);
template <>
kj::Promise<answer> join_group_handler::handle(exchange x, join_group_request asked);
template <>
kj::Promise<answer> heartbeat_handler::handle(exchange x, heartbeat_request asked);
template <>
kj::Promise<answer> leave_group_handler::handle(exchange x, leave_group_request asked);
template <>
kj::Promise<answer> sync_group_handler::handle(exchange x, sync_group_request asked);
template <>
kj::Promise<answer> describe_groups_handler::handle(exchange x, describe_groups_request asked);
template <>
kj::Promise<answer> list_groups_handler::handle(exchange x, list_groups_request asked);
template <>
kj::Promise<answer> delete_groups_handler::handle(exchange x, delete_groups_request asked);
template <>
kj::Promise<answer> offset_delete_handler::handle(exchange x, offset_delete_request asked);
template <>
kj::Promise<answer> consumer_group_heartbeat_handler::handle(exchange x,
                                                             consumer_group_heartbeat_request asked);
template <>
kj::Promise<answer> consumer_group_describe_handler::handle(exchange x,
                                                            consumer_group_describe_request asked);
template <>
kj::Promise<answer> elect_leaders_handler::handle(exchange x, elect_leaders_request asked);
template <>
kj::Promise<answer>
alter_partition_reassignments_handler::handle(exchange x, alter_partition_reassignments_request asked);
template <>
kj::Promise<answer> list_partition_reassignments_handler::handle(exchange x,
                                                                 list_partition_reassignments_request asked);
template <>
kj::Promise<answer> describe_quorum_handler::handle(exchange x, describe_quorum_request asked);
template <>
kj::Promise<answer> unregister_broker_handler::handle(exchange x, unregister_broker_request asked);
template <>
kj::Promise<answer> list_config_resources_handler::handle(exchange x, list_config_resources_request asked);
template <>
kj::Promise<answer> describe_topic_partitions_handler::handle(exchange x,
                                                              describe_topic_partitions_request asked);
template <>
kj::Promise<answer> add_partitions_to_txn_handler::handle(exchange x, add_partitions_to_txn_request asked);
template <>
kj::Promise<answer> add_offsets_to_txn_handler::handle(exchange x, add_offsets_to_txn_request asked);
template <>
kj::Promise<answer> end_txn_handler::handle(exchange x, end_txn_request asked);
template <>
kj::Promise<answer> write_txn_markers_handler::handle(exchange x, write_txn_markers_request asked);
template <>
kj::Promise<answer> txn_offset_commit_handler::handle(exchange x, txn_offset_commit_request asked);
template <>
kj::Promise<answer> describe_producers_handler::handle(exchange x, describe_producers_request asked);
template <>
kj::Promise<answer> describe_transactions_handler::handle(exchange x, describe_transactions_request asked);
template <>
kj::Promise<answer> list_transactions_handler::handle(exchange x, list_transactions_request asked);
template <>
kj::Promise<answer> sasl_handshake_handler::handle(exchange x, sasl_handshake_request asked);
template <>
kj::Promise<answer> describe_acls_handler::handle(exchange x, describe_acls_request asked);
template <>
kj::Promise<answer> create_acls_handler::handle(exchange x, create_acls_request asked);
template <>
kj::Promise<answer> delete_acls_handler::handle(exchange x, delete_acls_request asked);
template <>
kj::Promise<answer> sasl_authenticate_handler::handle(exchange x, sasl_authenticate_request asked);
template <>
kj::Promise<answer>
describe_user_scram_credentials_handler::handle(exchange x, describe_user_scram_credentials_request asked);
template <>
kj::Promise<answer> alter_user_scram_credentials_handler::handle(exchange x,
                                                                 alter_user_scram_credentials_request asked);
template <>
kj::Promise<answer> describe_client_quotas_handler::handle(exchange x, describe_client_quotas_request asked);
template <>
kj::Promise<answer> alter_client_quotas_handler::handle(exchange x, alter_client_quotas_request asked);
template <>
kj::Promise<answer> share_group_heartbeat_handler::handle(exchange x, share_group_heartbeat_request asked);
template <>
kj::Promise<answer> share_group_describe_handler::handle(exchange x, share_group_describe_request asked);
template <>
kj::Promise<answer> share_fetch_handler::handle(exchange x, share_fetch_request asked);
template <>
kj::Promise<answer> share_acknowledge_handler::handle(exchange x, share_acknowledge_request asked);
template <>
kj::Promise<answer> describe_share_group_offsets_handler::handle(exchange x,
                                                                 describe_share_group_offsets_request asked);
template <>
kj::Promise<answer> alter_share_group_offsets_handler::handle(exchange x,
                                                              alter_share_group_offsets_request asked);
template <>
kj::Promise<answer> delete_share_group_offsets_handler::handle(exchange x,
                                                               delete_share_group_offsets_request asked);

// A message of a login after SaslHandshake 0: the frame has no header, nor has its answer.
kj::Promise<answer> serve_raw_login(const exchange& x);

// The answer to an ApiVersions request of a version that we do not have (KIP-511).
answer unknown_api_versions(const exchange& x);

} // namespace pessoa::kafka
