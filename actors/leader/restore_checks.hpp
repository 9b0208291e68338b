// The leader's checks during the restore of its topic, whose offsets all belong to the batches of the backup.
#pragma once

#include "actors/environment.hpp"
#include "actors/interfaces.hpp"

namespace pessoa::actors {

// By this node's metadata.
[[nodiscard]] bool is_being_restored(const environment& env, const topic_id& topic);

// Compares a restored batch with the committed one at its offset. Blocking. Errors: invalid_record (they differ),
// offset_out_of_range (that one is evicted), and those of the log.
result<void> check_repeated_batch(const persistence::partition_log& log, const batch_header& sent,
                                  bool compacted);

// The same for an evicted batch: a fetch for the leader, whose answer decides that of `repeated`.
[[nodiscard]] ptr<fetch_command> fetch_to_compare(const partition_key& key,
                                                  const ptr<produce_command>& repeated,
                                                  const protocol::produced& if_same, bool compacted);

} // namespace pessoa::actors
