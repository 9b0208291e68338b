// Finds out whether the file of a compacted partition still has deleted values or keys that the log has dropped.
//
// Compaction removes a deleted key's values when it first sees the tombstone, and gives that batch a delete horizon. After the
// horizon it removes the tombstone. It works in the order of offsets, so the first batch of each kind changes first.
#pragma once

#include "client/backup_access.hpp"
#include "schema/batch/stored_batches.hpp"

#include <optional>

namespace pessoa::backup {

class tombstone_samples {
public:
  // The batches of the file, in order.
  void add(const stored_batch& batch);
  // Whether the log has changed one of the two batches since it was copied.
  [[nodiscard]] client::result<bool> have_changed(const client::backup_access& from,
                                                  const client::partition_ref& at) const;

private:
  std::optional<batch_header> without_horizon_, with_horizon_;
};

} // namespace pessoa::backup
