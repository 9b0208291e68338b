#include "kafka/errors.hpp"

#include <optional>

namespace pessoa::kafka {

namespace {

// Numbers of Kafka's that more than one row below needs.
constexpr int16_t not_leader_or_follower = 6, request_timed_out = 7, invalid_topic = 17,
                  not_enough_replicas = 19, invalid_replication_factor = 38, not_controller = 41,
                  storage_error = 56, unknown_topic_id = 100;

// The requests that go to one partition's leader.
bool is_for_a_partition(api_key asked) {
  switch (asked) {
  case api_key::produce:
  case api_key::fetch:
  case api_key::list_offsets:
  case api_key::offset_for_leader_epoch:
  case api_key::delete_records:
  case api_key::describe_producers:
  case api_key::write_txn_markers:
    return true;
  default:
    return false;
  }
}

// The requests that go to the coordinator of a group or a transaction. Clients end at any number that does not speak of coordinators.
bool is_for_a_coordinator(api_key asked) {
  switch (asked) {
  case api_key::offset_commit:
  case api_key::offset_fetch:
  case api_key::join_group:
  case api_key::heartbeat:
  case api_key::leave_group:
  case api_key::sync_group:
  case api_key::describe_groups:
  case api_key::list_groups:
  case api_key::delete_groups:
  case api_key::offset_delete:
  case api_key::consumer_group_heartbeat:
  case api_key::consumer_group_describe:
  case api_key::share_group_heartbeat:
  case api_key::share_group_describe:
  case api_key::describe_share_group_offsets:
  case api_key::alter_share_group_offsets:
  case api_key::delete_share_group_offsets:
  case api_key::add_partitions_to_txn:
  case api_key::add_offsets_to_txn:
  case api_key::end_txn:
  case api_key::txn_offset_commit:
  case api_key::describe_transactions:
  case api_key::list_transactions:
    return true;
  default:
    return false;
  }
}

bool names_topics_by_id(api_key asked, int16_t version) {
  switch (asked) {
  case api_key::produce:
  case api_key::fetch:
    return version >= 13;
  case api_key::metadata:
    return version >= 12;
  case api_key::delete_topics:
    return version >= 6;
  default:
    return false;
  }
}

// Not done, and this node cannot do it: the client should ask another one.
int16_t ask_another(api_key asked) {
  // A Java consumer ends at 5 (leader_not_available) in a fetch; 6 makes every client look for the leader.
  if (is_for_a_partition(asked)) return not_leader_or_follower;
  if (is_for_a_coordinator(asked)) return +number::not_coordinator;
  switch (asked) {
  case api_key::find_coordinator:
    return +number::coordinator_not_available;
  case api_key::create_topics:
  case api_key::delete_topics:
  case api_key::create_partitions:
  case api_key::alter_configs:
  case api_key::incremental_alter_configs:
  case api_key::alter_partition_reassignments:
  case api_key::list_partition_reassignments:
  case api_key::elect_leaders:
  case api_key::unregister_broker:
    return not_controller;
  case api_key::init_producer_id:
    return +number::coordinator_load_in_progress;
  default:
    return +number::leader_not_available;
  }
}

// There is a leader, or will be in a moment, and nothing was done.
int16_t wait_for_leader(api_key asked, int16_t version) {
  constexpr int16_t first_with_offset_not_available = 5;
  // A new leader does not tell its partition's end before it is certain: it could go back.
  if (asked == api_key::list_offsets)
    return version >= first_with_offset_not_available ? +number::offset_not_available
                                                      : +number::leader_not_available;
  return ask_another(asked);
}

// It was not done, and may be asked for again in a moment.
int16_t try_again(api_key asked, int16_t version) {
  constexpr int16_t throttling_quota_exceeded = 89;
  if (is_for_a_coordinator(asked)) return +number::coordinator_load_in_progress;
  switch (asked) {
  case api_key::find_coordinator:
    return +number::coordinator_not_available;
  case api_key::produce:
    return not_enough_replicas; // the one number that tells every client: nothing was appended, try again
  case api_key::create_topics:
    return version >= 6 ? throttling_quota_exceeded : request_timed_out;
  case api_key::delete_topics:
    return version >= 5 ? throttling_quota_exceeded : request_timed_out;
  case api_key::create_partitions:
    return version >= 3 ? throttling_quota_exceeded : request_timed_out;
  case api_key::init_producer_id:
    return +number::coordinator_load_in_progress;
  case api_key::metadata:
    return +number::leader_not_available;
  case api_key::fetch:
    return not_leader_or_follower; // a Java consumer ends at 7
  default:
    return request_timed_out;
  }
}

// It may have been done.
int16_t in_doubt(ec code, api_key asked) {
  if (is_for_a_coordinator(asked))
    return +number::not_coordinator; // the client looks up the coordinator, and repeats the request
  switch (asked) {
  case api_key::find_coordinator:
    return +number::coordinator_not_available;
  case api_key::produce:
    return describe(code).kafka_number;
  case api_key::init_producer_id: // an unused id does no harm
    return +number::coordinator_load_in_progress;
  case api_key::metadata:
    return +number::leader_not_available;
  case api_key::fetch:
    return not_leader_or_follower;
  default:
    return request_timed_out;
  }
}

// Clients before Fetch 6 have not heard of storage errors.
int16_t disk_trouble(api_key asked, int16_t version) {
  return asked == api_key::fetch && version <= 5 ? not_leader_or_follower : storage_error;
}

// Older versions know no number for a fenced producer but that of a stale epoch.
int16_t fenced_number(api_key asked, int16_t version) {
  const bool knows = asked == api_key::init_producer_id
                         ? version >= 4
                         : asked != api_key::produce && asked != api_key::txn_offset_commit && version >= 2;
  return describe(knows ? ec::producer_fenced : ec::invalid_producer_epoch).kafka_number;
}

int16_t abortable_number(api_key asked, int16_t version) {
  const bool knows = version >= (asked == api_key::produce ? 11 : 4);
  return describe(knows ? ec::transaction_aborted : ec::invalid_transaction_state).kafka_number;
}

// Hints for users of Kafka's clients, who know its settings and tools. Other errors keep their general hint.
std::optional<std::string_view> hint_for_kafka(ec code) {
  switch (code) {
  case ec::invalid_config:
    return "correct the setting, or leave it out";
  case ec::message_too_large:
    return "send smaller records or batches (batch.size, max.request.size), or to a topic with a larger "
           "max.message.bytes";
  case ec::unknown_topic:
    return "create it first, or check the spelling";
  case ec::unknown_partition:
    return "describe the topic to see its partitions";
  case ec::topic_exists:
    return "choose another name, or use the topic as it is";
  case ec::leader_not_available:
    return "retry; if it persists, the broker's log gives the reason";
  case ec::corrupt_data:
    return "data is damaged: a broker copies it again if others have it; otherwise its log names the remedy";
  case ec::topic_restoring:
    return "retry when the restore has finished";
  case ec::not_enough_replicas:
    return "retry; if it persists, a broker that has a replica is down";
  case ec::offset_out_of_range:
    return "read from the beginning or the end (auto.offset.reset), or from an offset between them";
  case ec::invalid_replica_assignment:
    return "name each broker once, and only brokers of this cluster";
  case ec::topic_denied:
  case ec::group_denied:
  case ec::transactional_id_denied:
    return "an administrator can add an ACL that allows it";
  case ec::no_move_in_progress:
  case ec::election_not_needed:
  case ec::node_needed:
  case ec::node_removed:
  case ec::cluster_exists:
  case ec::unknown_node:
  case ec::denied: // the message says what is not there
  case ec::topic_owned:
  case ec::wrong_protocol:
  case ec::wrong_cluster:
  case ec::directory_in_use:
  case ec::directory_foreign:
  case ec::address_in_use:
    return "";
  default:
    return std::nullopt;
  }
}

} // namespace

int16_t kafka_number(ec code, api_key asked, int16_t version) {
  switch (code) {
  case ec::unknown_topic_id:
    // A client that asked by name does not know the id.
    return names_topics_by_id(asked, version) ? unknown_topic_id : +number::unknown_topic_or_partition;
  case ec::leader_not_available:
  case ec::topic_restoring:
    return wait_for_leader(asked, version);
  case ec::not_leader:
  case ec::shutting_down:
    return ask_another(asked);
  case ec::overloaded:
    return try_again(asked, version);
  case ec::unknown_result:
  case ec::timed_out:
  case ec::disconnected:
    return in_doubt(code, asked);
  case ec::not_enough_replicas:
    return asked == api_key::create_topics ? invalid_replication_factor : describe(code).kafka_number;
  case ec::corrupt_data:
    // 2 ends a consumer with the offset in its message; a producer would send its batch again for ever.
    return asked == api_key::fetch ? describe(code).kafka_number : storage_error;
  case ec::denied: // these two are denied only on internal topics, for which Kafka has this number
    return asked == api_key::produce || asked == api_key::delete_records ? invalid_topic
                                                                         : describe(code).kafka_number;
  case ec::producer_fenced:
    return fenced_number(asked, version);
  case ec::transaction_aborted:
    return abortable_number(asked, version);
  case ec::disk_full:
  case ec::storage_failed:
    return disk_trouble(asked, version);
  default:
    return describe(code).kafka_number;
  }
}

std::string client_text(const error& why) {
  auto& info = describe(why.code);
  std::string text = why.message.empty() ? std::string{info.name} : why.message;
  if (auto hint = hint_for_kafka(why.code).value_or(info.hint); !hint.empty()) text.append("; ").append(hint);
  return text;
}

} // namespace pessoa::kafka
