// A sink's remedies when its partition has lost records or tombstones (client/worker/reader_position.hpp).
#pragma once

#include "services/connect/runtime/context.hpp"

#include <memory>

namespace pessoa::connect {

// `cause` is appended to the message.
error expired_input(const std::string& connector, const client::topic_partition& at, int64_t offset,
                    const std::string& cause);
// `has_epoch`: the position's epoch was stored, not inferred.
std::string describe_truncation(const client::topic_partition& at, const client::position_verdict& verdict,
                                bool has_epoch);

// Always fails. The remedy depends on the destination.
routine<void> block_at_missed_deletions(context& shared, std::shared_ptr<sink> destination,
                                        std::shared_ptr<const sink_partition> partition,
                                        client::missed_deletions missed);

// The error by which this verdict on the group's position would block the sink. Changes nothing. `destination`: null unless
// it was checked without a problem.
result<void> check_lost_input(const std::string& connector, const client::position_verdict& verdict,
                              sink* destination, const sink_partition& partition);

} // namespace pessoa::connect
