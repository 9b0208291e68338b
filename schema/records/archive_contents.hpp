// The contents of an archive in the bucket, as a node tells them to a restore.
#pragma once

#include "schema/records/metadata_records.hpp"
#include "schema/records/sign_of_life.hpp"
#include "schema/topic_ownership.hpp"

namespace pessoa {

struct archive_list {
  std::string bucket; // its name
  archive_id own;     // nil: the cluster has not chosen one yet
  std::vector<archive_id> archives;
  bool rehearsal = false;    // the cluster only reads its own
  int32_t feature_level = 0; // of the cluster
};

struct archived_topic {
  std::string name;
  topic_id id;
  int32_t partitions = 0;
  int16_t replicas = 0;
  std::map<std::string, std::string> config = {};
  bool restoring = false, mirror = false;
  shared_columns columns = {};
  topic_ownership ownership = {}; // without an unchecked claim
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

// Objects in a row that cannot be used.
struct chain_gap {
  int64_t first = 0, last = 0; // their numbers
  offset from{0};
  offset end = no_offset; // no_offset: not known, because no later header was read
  std::string reason;     // names the first
  friend bool operator==(const chain_gap&, const chain_gap&) = default;
};
inline constexpr size_t chain_gaps_max = 16; // then the last one grows over all later ones

// How far the path of an object is checked, from its oldest object on (protocol/archive/chain_check.hpp).
struct chain_check {
  partition_key partition;
  int64_t newest = -1;
  int64_t next = 0;                // the lowest number that is left
  offset end{0};                   // the records below it are checked, or do not count
  uint64_t objects = 0, bytes = 0; // that are sound
  std::vector<chain_gap> gaps = {};

  [[nodiscard]] bool is_finished() const { return next > newest; }
};
inline constexpr size_t chain_checks_max = 32;     // that share a call
inline constexpr size_t checked_objects_max = 256; // in one call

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
