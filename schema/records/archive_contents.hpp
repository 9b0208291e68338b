// The contents of an archive in the bucket, as a node tells them to a restore.
#pragma once

#include "schema/records/metadata_records.hpp"

namespace pessoa {

struct archive_list {
  std::string bucket; // its name
  archive_id own;     // nil: the cluster has not chosen one yet
  std::vector<archive_id> archives;
};

struct archived_topic {
  std::string name;
  topic_id id;
  int32_t partitions = 0;
  int16_t replicas = 0;
  std::map<std::string, std::string> config = {};
  bool restoring = false, mirror = false;
};

struct archive_catalog {
  cluster_id cluster;
  timestamp written = no_timestamp;
  std::vector<archived_topic> topics = {};
};

struct archived_partition {
  partition_origin origin = {};
  uint64_t bytes = 0;
};
inline constexpr size_t archived_partitions_max = 256; // in one call

struct archived_offset {
  std::string group;
  partition_key partition;
  offset next{0};
  std::string metadata = {};
};

// One object with the offsets of groups.
struct archived_groups {
  timestamp written = no_timestamp;
  std::vector<archived_offset> offsets = {};
  std::string next = {}; // continues the listing; empty: this was the last
};

} // namespace pessoa
