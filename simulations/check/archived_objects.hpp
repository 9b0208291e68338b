// The objects of partitions, read from the bucket itself.
#pragma once

#include "protocol/archive/object_format.hpp"
#include "simulations/world/bucket.hpp"

namespace pessoa::sim {

struct archived_object {
  protocol::object_header header;
  bytes content;
};
using archived_partition = std::map<protocol::object_number, archived_object>;

// Errors: it is no object, or not the one that its key names.
result<archived_object> parse_object(const std::string& key, const bytes& content);
std::map<partition_key, archived_partition> archived_partitions(const sim_bucket& bucket);
// nullopt: a block is damaged, or the batches do not fill it.
std::optional<std::vector<batch_header>> batches_of(const archived_object& object);

bool is_abandoned(const protocol::object_header& newest, protocol::object_number number);
bool is_on_path(const protocol::object_header& newest, protocol::object_number number);

} // namespace pessoa::sim
