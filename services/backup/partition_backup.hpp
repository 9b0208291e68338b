// Copies one partition into its file, and keeps what earlier runs have copied if that is still a part of the log.
//
// Bytes that the present manifest names are never changed: a log that must be copied anew gets a file of the next generation.
// Without a cut, where compaction has removed records, the copy goes beyond its range until it has the records that replaced them.
#pragma once

#include "client/backup_access.hpp"
#include "schema/topic_config.hpp"
#include "services/backup/backup_directory.hpp"
#include "services/backup/transfers.hpp"

#include <chrono>

namespace pessoa::backup {

struct partition_job {
  const client::topic_info& topic;
  const saved_topic& entry; // for the names of files
  int32_t index = 0;
  client::offset_range range;
  const saved_partition* earlier = nullptr; // in the present manifest
  topic_config settings;
  std::chrono::milliseconds timeout{};        // after it, a copy that does not gain on compaction fails
  std::optional<uint64_t> log_bytes;          // on the leader's disk, if it has answered
  const client::cut_partition* cut = nullptr; // it has the same range; null: the backup makes no cut
};

struct copied_partition {
  saved_partition saved;
  std::vector<std::string> notes; // on what the copy lacks
  int64_t tombstones_end = 0;     // of the log, as far as a node has told it
};

// The files are synced when this returns. Requires: a cut, or the last stable offset has reached the end of the range.
// Error also: timed_out.
client::result<copied_partition> back_up_partition(const client::backup_access& from,
                                                   const backup_directory& to, const partition_job& job,
                                                   transfer_progress& progress);

} // namespace pessoa::backup
