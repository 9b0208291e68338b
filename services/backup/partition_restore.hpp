// The files of one partition in a backup: checks them, and sends them to a cluster.
#pragma once

#include "client/backup_access.hpp"
#include "services/backup/manifest.hpp"
#include "services/backup/transfers.hpp"

namespace pessoa::backup {

struct partition_file {
  std::string path;
  saved_file saved;
};

// Reads the whole file. Errors: corrupt_data, and those of batch_file.
result<void> verify_partition_file(const partition_file& file, transfer_progress& progress);
// Likewise, and gives `take` the value of each record; a null one is empty. Errors also: those of `take`.
result<void> read_partition_values(const partition_file& file,
                                   const std::function<result<void>(std::string_view)>& take);

struct restore_job {
  const client::topic_info& topic; // as begin_restore() has returned it
  int32_t index = 0;
  const saved_partition& saved;
  std::vector<partition_file> files; // in the order of their offsets
  int64_t committed_end = 0;         // that an earlier run has reached
};

// The log then ends where the saved one did. Its start is left to the caller.
client::result<void> restore_partition(const client::backup_access& to, const restore_job& job,
                                       transfer_progress& progress);

} // namespace pessoa::backup
