// Has a topic compacted, and waits for the nodes. On the loop; docs/internals/protocols/compaction.md
#pragma once

#include "client/rpc/engine.hpp"
#include "schema/records/compaction_progress.hpp"

namespace pessoa::client {

// Ends when no node is at work, and nothing else has been in the way for less than `patience`.
kj::Promise<result<compaction_progress>> compact_on_nodes(engine& core, const topic_info& topic,
                                                          duration patience);

// Between two looks at the progress. The value is always true.
kj::Promise<result<bool>> pause_for_compaction(engine& core);

} // namespace pessoa::client
