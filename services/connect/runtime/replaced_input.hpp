// Notices that a sink's topic was deleted and created again. No tombstone of the new topic removes the keys that the
// destination has from the former one, and a staged sink would store their offsets again. docs/internals/formats/connect.md
#pragma once

#include "services/connect/runtime/sink_runner.hpp"

namespace pessoa::connect {

// After the sink has opened the partition, and before it writes. Error: blocked, while the destination is known to have rows
// of the former topic. A sink that cannot tell stores a warning instead.
routine<void> judge_replaced_input(context& shared, std::shared_ptr<sink_share> share,
                                   std::shared_ptr<const sink_partition> partition);

// Adds that error to the report, and changes nothing. Requires: the sink was checked without a problem.
void check_replaced_input(const std::string& connector, const stored_state& stored, sink& destination,
                          const sink_partition& partition, check_report& report);

// The stored id of the topic's predecessor; empty if it has none. `topic` is as sinks know it.
std::string replaced_id(const positions& stored, const client::topic_info& topic);
// From this record on, the destination's keys count as those of this topic.
client::record input_record(const definition& of, const client::topic_info& topic);

} // namespace pessoa::connect
