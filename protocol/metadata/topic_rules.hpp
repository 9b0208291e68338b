// The controller's decisions about topics: a request and the present image in, the records to commit out, or
// the error to answer. An empty list means that nothing has to change.
#pragma once

#include "protocol/metadata/metadata_image.hpp"
#include "schema/records/controller_requests.hpp"
#include "schema/seams/random.hpp"

namespace pessoa::protocol {

inline constexpr int16_t replicas_wanted_default = 3; // fewer while there are fewer nodes
// A topic that is restored from a bucket skips so many leader epochs.
inline constexpr int32_t unrecorded_epochs_max = 100'000;

using pessoa::alter_topic_request;
using pessoa::create_topic_request;

// Errors: invalid_topic_name, topic_exists, invalid_partitions (too many, also of all topics on one node),
// invalid_replication_factor (names the number of nodes), invalid_config, not_enough_replicas (no node is up),
// invalid_replica_assignment.
result<metadata_records> create_topic(const create_topic_request& request, const metadata_image& image,
                                      random_source& random);
// Partitions are added, never removed; settings are merged with those set before. Errors: unknown_topic,
// invalid_partitions, invalid_config, invalid_replication_factor, invalid_replica_assignment.
result<metadata_records> alter_topic(const alter_topic_request& request, const metadata_image& image,
                                     timestamp wall = no_timestamp);
// Errors: unknown_topic, unknown_topic_id.
result<metadata_records> delete_topic(std::string_view name, const metadata_image& image);
result<metadata_records> delete_topic(const topic_id& id, const metadata_image& image);

} // namespace pessoa::protocol
