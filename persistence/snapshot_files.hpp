// The snapshots of a log's state, as whole files beside its segments, named by the offset where they end. The newest two are kept:
// one of them may turn out to be damaged.
//
// Does not know what is in them. Thread-safe. Blocking.
#pragma once

#include "persistence/env/storage_env.hpp"
#include "schema/ids.hpp"

#include <mutex>

namespace pessoa::persistence {

class snapshot_files {
public:
  snapshot_files(storage_env& env, std::string directory) : env_(env), directory_(std::move(directory)) {}

  // Durable when it returns ok. Errors: disk_full, storage_failed; the earlier ones are then as they were.
  result<void> write(offset end, byte_view content);
  result<std::vector<offset>> list(); // ascending
  result<bytes> read(offset end);
  [[nodiscard]] std::string path(offset end) const;

private:
  result<void> remove_old();

  storage_env& env_;
  std::string directory_;
  std::mutex writing_;
};

} // namespace pessoa::persistence
