// Proves that a worker's own topics have all that it had written when it committed an offset. Each transaction notes the
// receipts of its last writes in the group's offsets, which are in another partition. docs/internals/protocols/positions.md
#pragma once

#include "client/worker/write_receipt.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace pessoa::client {

struct state_write {
  std::string topic_id;
  write_receipt receipt;
};

// All are of partitions with the number of the task. Without any, the note only says that other tasks have state.
void note_state_writes(std::string& metadata, const std::vector<state_write>& writes);
[[nodiscard]] bool has_state_writes(std::string_view metadata);

// Whether the partition lacks the write that `metadata` has for the topic with this id. A restore gives another id, and is
// judged by its origins. Requires: the partition's leader has just acknowledged a write, so that it is not a deposed one.
routine<bool> lacks_noted_write(cluster_access& cluster, topic_partition at, std::string topic_id,
                                std::string metadata);

// Before a receipt takes the place of the former one in a proof. Fails if the partition has lost the former write, so that
// the task opens again and finds the loss. Asks only after a change of leader.
routine<void> check_former_write(cluster_access& cluster, topic_partition at, write_receipt former,
                                 write_receipt next);

} // namespace pessoa::client
