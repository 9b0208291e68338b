// The difference between two states of a partition, as the record partitions_changed has it.
//
// A delta says what the controller has decided, not how: applying one needs no rule of elections, so all releases get the same state.
#pragma once

#include "protocol/metadata/metadata_image.hpp"

namespace pessoa::protocol {

// Requires: the states differ only in the leader, by one leader epoch, and in the in-sync, eligible, suspect and stale replicas.
[[nodiscard]] partition_delta delta_between(const partition_state& before, const partition_state& after);

// Why the delta would leave an invalid state; null if it would not.
[[nodiscard]] const char* find_contradiction(const partition_state& state, const partition_delta& delta);

// Requires: no contradiction.
void apply_delta(partition_state& state, const partition_delta& delta);

} // namespace pessoa::protocol
