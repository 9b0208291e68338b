// Asks every node how far it has carried out a topic's request for compaction. A node without a replica may have had one.
#pragma once

#include "api/front.hpp"
#include "api/other_nodes.hpp"

namespace pessoa::api {

// A node that does not answer is a remnant. Another node gets only this one's part. Errors: topic_denied, and those of
// front::local_compaction_progress().
kj::Promise<result<compaction_progress>> gather_compaction_progress(front& node, other_nodes& others,
                                                                    const topic_id& topic);

} // namespace pessoa::api
