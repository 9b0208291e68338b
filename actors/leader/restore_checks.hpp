// The leader's checks during the restore of its topic, whose offsets all belong to the batches of the backup.
#pragma once

#include "actors/environment.hpp"
#include "actors/interfaces.hpp"

namespace pessoa::actors {

// By this node's metadata.
[[nodiscard]] bool is_being_restored(const environment& env, const topic_id& topic);

// Compares a restored batch with the committed one at its offset. Blocking. Errors: invalid_record (they differ), and those of
// the log.
result<void> check_repeated_batch(const persistence::partition_log& log, const batch_header& sent,
                                  bool compacted);

} // namespace pessoa::actors
