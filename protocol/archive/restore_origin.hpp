// Where a partition continues when nothing but its objects is left. docs/internals/protocols/backup.md
#pragma once

#include "protocol/archive/object_format.hpp"
#include "protocol/partition/epoch_rules.hpp"
#include "schema/records/metadata_records.hpp"

namespace pessoa::protocol {

[[nodiscard]] partition_origin origin_after(const object_header& newest);

// A log that began at `origin` takes all its records but the last for epoch 0, while their batches keep their epochs. This corrects
// its answer for a client that names one of those.
[[nodiscard]] epoch_end with_restored_epochs(epoch_end found, leader_epoch asked,
                                             const partition_origin& origin);

} // namespace pessoa::protocol
