// Turns a query that has run as a stream application into a view. docs/internals/protocols/cuts.md
//
// Its state is not needed, because the view reads its inputs again, and corrects the output. But the output has no owner yet,
// and that correction would delete the rows of other writers.
#pragma once

#include "services/connect/runtime/context.hpp"
#include "services/streams/worker/topology_record.hpp"
#include "services/view/stored_view.hpp"

namespace pessoa::view {

// Whether all its state follows from the rows of tables.
[[nodiscard]] bool can_adopt(const streams::topology_record& earlier);
[[nodiscard]] bool has_written(const streams::topology_record& earlier, const std::string& topic);

// Takes the output, and deletes the topics of the state. It can be repeated after any failure.
// Errors also: timed_out, while the same statement has workers; invalid_config; topic_owned, if the output has rows of others.
client::routine<void> adopt_query(connect::context& worker, const stored_view& view,
                                  const streams::topology_record& earlier);

} // namespace pessoa::view
