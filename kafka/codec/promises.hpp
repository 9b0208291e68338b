// The versions that clients may be told of: everything in them is supported.
//
// The one table; handlers must cover exactly it (kafka/handlers/handlers.hpp asserts so when it is compiled),
// and advertised.hpp hands it out, lowered as configured. A row's comment says why a number is not simply the
// codec's.
#pragma once

#include "kafka/codec/api.hpp"

#include <array>

namespace pessoa::kafka {

struct api_promise {
  api_key key;
  version_range versions;
};

inline constexpr std::array api_promises{
    // From 0, although 0-2 are refused when used: librdkafka before 2.11.1 turns compression off without it.
    // To 12: 13 names topics by id only.
    api_promise{api_key::produce, {0, 12}},
    // From 4: batch v2. To 16: 17 and 18 are about replicas only.
    api_promise{api_key::fetch, {4, 16}},
    // From 1: 0 has another form of answer. To 10: 11 asks about uploads to tiered storage.
    api_promise{api_key::list_offsets, {1, 10}},
    // From 10 on topic ids are in the answers, and they are real.
    api_promise{api_key::metadata, {0, 12}},
    // From 1: librdkafka before 2.11.1 looks for it. To 9: 10 names topics by id only.
    api_promise{api_key::offset_commit, {1, 9}},
    api_promise{api_key::offset_fetch, {1, 9}},
    api_promise{api_key::find_coordinator, {0, 4}},
    // From 0, as the next three: kafka-go sends it without asking.
    api_promise{api_key::join_group, {0, 9}},
    api_promise{api_key::heartbeat, {0, 4}},
    api_promise{api_key::leave_group, {0, 5}},
    api_promise{api_key::sync_group, {0, 5}},
    api_promise{api_key::describe_groups, {0, 5}},
    api_promise{api_key::list_groups, {0, 5}},
    api_promise{api_key::sasl_handshake, {0, 1}},
    api_promise{api_key::api_versions, {0, 4}},
    api_promise{api_key::create_topics, {2, 7}},
    api_promise{api_key::delete_topics, {1, 6}},
    api_promise{api_key::delete_records, {0, 2}},
    api_promise{api_key::init_producer_id, {0, 5}},
    api_promise{api_key::offset_for_leader_epoch, {2, 4}},
    api_promise{api_key::add_partitions_to_txn, {0, 3}},
    api_promise{api_key::add_offsets_to_txn, {0, 4}},
    api_promise{api_key::end_txn, {0, 5}},
    api_promise{api_key::write_txn_markers, {1, 1}},
    api_promise{api_key::txn_offset_commit, {0, 5}},
    api_promise{api_key::describe_acls, {0, 3}},
    api_promise{api_key::create_acls, {0, 3}},
    api_promise{api_key::delete_acls, {0, 3}},
    api_promise{api_key::describe_configs, {0, 4}},
    api_promise{api_key::alter_configs, {0, 2}},
    api_promise{api_key::describe_log_dirs, {0, 4}},
    api_promise{api_key::sasl_authenticate, {0, 2}},
    api_promise{api_key::create_partitions, {0, 3}},
    api_promise{api_key::delete_groups, {0, 2}},
    api_promise{api_key::elect_leaders, {0, 2}},
    api_promise{api_key::incremental_alter_configs, {0, 1}},
    api_promise{api_key::alter_partition_reassignments, {0, 1}},
    api_promise{api_key::list_partition_reassignments, {0, 0}},
    api_promise{api_key::offset_delete, {0, 0}},
    api_promise{api_key::describe_client_quotas, {0, 1}},
    api_promise{api_key::alter_client_quotas, {0, 1}},
    api_promise{api_key::describe_user_scram_credentials, {0, 0}},
    api_promise{api_key::alter_user_scram_credentials, {0, 0}},
    api_promise{api_key::describe_quorum, {0, 2}},
    // Goes with Metadata 11 and 12: clients that find no cluster's operations there ask here.
    api_promise{api_key::describe_cluster, {0, 1}},
    api_promise{api_key::describe_producers, {0, 0}},
    api_promise{api_key::unregister_broker, {0, 0}},
    api_promise{api_key::describe_transactions, {0, 0}},
    api_promise{api_key::list_transactions, {0, 1}},
    // To 1: librdkafka and franz-go speak no other one.
    api_promise{api_key::consumer_group_heartbeat, {0, 1}},
    api_promise{api_key::consumer_group_describe, {0, 1}},
    api_promise{api_key::list_config_resources, {0, 1}},
    api_promise{api_key::describe_topic_partitions, {0, 0}},
    // From 1, as the next three: 0 was Kafka 4.0's preview.
    api_promise{api_key::share_group_heartbeat, {1, 1}},
    api_promise{api_key::share_group_describe, {1, 1}},
    api_promise{api_key::share_fetch, {1, 2}},
    api_promise{api_key::share_acknowledge, {1, 2}},
    api_promise{api_key::describe_share_group_offsets, {0, 1}},
    api_promise{api_key::alter_share_group_offsets, {0, 0}},
    api_promise{api_key::delete_share_group_offsets, {0, 0}},
};

// Fetch names topics by id only from this version on, and a client learns the ids from Metadata.
inline constexpr int16_t first_fetch_with_topic_ids = 13, first_metadata_with_topic_ids = 10;

// An empty range when nothing is promised.
constexpr version_range promised(api_key key) {
  for (auto& promise : api_promises)
    if (promise.key == key) return promise.versions;
  return {0, -1};
}

} // namespace pessoa::kafka
