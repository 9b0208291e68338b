// Decides how a sink's task goes on when compaction has removed tombstones that it has not read.
#pragma once

#include "client/core/deletion_watch.hpp"
#include "services/connect/runtime/context.hpp"

#include <memory>

namespace pessoa::connect {

// The error is `blocked` if the sink applies deletions and has certainly missed some; otherwise it warns.
routine<void> judge_missed_deletions(context& shared, std::shared_ptr<sink> destination,
                                     std::shared_ptr<const sink_partition> partition,
                                     client::missed_deletions missed);

} // namespace pessoa::connect
