// All limits on external input, with the relations between them checked at compile time.
#pragma once

#include <cstddef>
#include <cstdint>

namespace pessoa {

inline constexpr size_t topic_name_bytes_max = 249; // Kafka's
inline constexpr int32_t partitions_per_topic_max = 10'000;
// Replicas on one node; each is a log, two actors and a route.
inline constexpr size_t partitions_per_node_max = 120'000;
// Of a request, except those with which a consumer reads all partitions of a node. Calls about queues are passed between nodes, and
// earlier releases refuse more.
inline constexpr size_t partitions_per_request_max = 20'000;
inline constexpr size_t replicas_per_partition_max = 64;
// One message on the control connection between two nodes, and one entry of the metadata log, which travels in one.
inline constexpr size_t control_message_bytes_max = 8U << 20U;
inline constexpr size_t proposal_bytes_max = control_message_bytes_max - (64U << 10U);
inline constexpr size_t parked_calls_max =
    16'384; // of one connection: calls that wait for something to happen
// Kafka has no such limit; without one, 64 MiB of expanded zeros would be 32 million headers for the reader to hold.
inline constexpr size_t headers_per_record_max = 65'536;
// Of one lookup or conditional append.
inline constexpr size_t indexed_key_bytes_max = 64U << 10U;
inline constexpr size_t keys_per_lookup_max = 10'000;
inline constexpr size_t history_records_max = 10'000;
inline constexpr size_t rpc_segments_max = 64;            // of one incoming Cap'n Proto message
inline constexpr size_t rpc_requests_per_call_max = 1024; // of produceMany and fetchMany
inline constexpr size_t rpc_bytes_before_login_max = 1u << 20;
inline constexpr size_t rpc_message_bytes_max =
    8u << 20; // replies stay below it, so that every language can read them
// The highest max.message.bytes a topic may have; a frame on disk holds no more.
inline constexpr size_t message_bytes_max = 64u << 20;
// One RPC request after the login: the largest batch, and room for everything around it.
inline constexpr size_t rpc_request_bytes_max = message_bytes_max + (1u << 20);
// The largest part of a batch in one RPC reply; a larger batch comes in parts.
inline constexpr size_t rpc_part_bytes_max = 7u << 20;
inline constexpr size_t fetch_bytes_max = 4u << 20; // what one fetch returns, unless a single batch is larger
// One Kafka request, as Kafka has it: clients cannot ask for the limit, so they have this one built in.
inline constexpr size_t kafka_request_bytes_max = 100u << 20;
// Until the first answer. Not less: some clients write on a separate connection, whose first request is a
// produce request of any size. The listener's budgets bound what new connections hold together.
inline constexpr size_t kafka_bytes_before_first_max = kafka_request_bytes_max;
inline constexpr size_t node_bytes_budget_default = 256u << 20;
inline constexpr size_t connection_bytes_budget = 32u << 20;
// A request up to this size may overdraw the budgets that it is admitted under. The few larger ones take turns: each waits
// until it fits, or until nothing else is held.
inline constexpr size_t overdraft_bytes_max = 16u << 20;

// One topic fits on one node, and a consumer may wait for all of it on one connection.
static_assert(partitions_per_node_max >= size_t{partitions_per_topic_max});
static_assert(partitions_per_request_max >= size_t{partitions_per_topic_max});
static_assert(parked_calls_max > size_t{partitions_per_topic_max});
// A fetch reply holds what one fetch returns, or a part of a larger batch.
static_assert(rpc_part_bytes_max + (64u << 10) < rpc_message_bytes_max
              && fetch_bytes_max <= rpc_part_bytes_max);
static_assert(connection_bytes_budget >= 2 * rpc_message_bytes_max);
static_assert(kafka_request_bytes_max >= message_bytes_max + (1u << 20)
              && kafka_bytes_before_first_max <= kafka_request_bytes_max);
static_assert(connection_bytes_budget >= 2 * overdraft_bytes_max);
static_assert(node_bytes_budget_default >= 4 * connection_bytes_budget
              && node_bytes_budget_default >= 2 * kafka_request_bytes_max);

} // namespace pessoa
