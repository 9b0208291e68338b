// The holds of backups and the origins of restored topics in wire form: for clients, peers and the metadata log alike.
#pragma once

#include "schema/base/result.hpp"
#include "schema/records/controller_requests.hpp"
#include "schema/wire/client.capnp.h"

namespace pessoa::wire {

// Require: `out` has the size of the vector.
void write_origins(const std::vector<topic_origin>& origins, capnp::List<TopicOrigin>::Builder out);
void write_topic_ids(const std::vector<topic_id>& ids, capnp::List<Uuid>::Builder out);

void write_partition_origin(const partition_origin& origin, PartitionOrigin::Builder out);
void write_archive_origin(const archive_origin& origin, ArchiveOrigin::Builder out);
partition_origin read_partition_origin(PartitionOrigin::Reader in);

// Error of all: invalid_argument, for too many entries or a value out of range.
result<std::vector<topic_origin>> read_origins(capnp::List<TopicOrigin>::Reader in);
result<archive_origin> read_archive_origin(ArchiveOrigin::Reader in);
result<std::vector<topic_id>> read_topic_ids(capnp::List<Uuid>::Reader in);
result<change_hold_request> read_hold_request(HoldAction action, int64_t hold,
                                              capnp::List<Uuid>::Reader released);

} // namespace pessoa::wire
