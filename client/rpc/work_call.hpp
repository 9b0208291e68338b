// One call of Consumer.work, with its answer as jobs. On the loop.
#pragma once

#include "client/core/work_plan.hpp"
#include "client/rpc/link.hpp"

namespace pessoa::client {

struct worker_identity {
  std::string queue, id;
  duration lock{0};
  size_t bytes_max = 0; // of one fetch
};

// `names` has those of the worker's topics. Errors: the node's; malformed_message. It rejects if the connection ends.
kj::Promise<result<work_plan::answer>> work_call(link& at, const worker_identity& worker,
                                                 const work_plan::request& asked,
                                                 std::map<topic_id, std::string> names);
// The node takes back what the worker holds there.
kj::Promise<void> leave_call(link& at, const worker_identity& worker);

} // namespace pessoa::client
