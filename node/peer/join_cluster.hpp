// How an empty directory enters a cluster: it asks any node of it for an id.
#pragma once

#include "node/peer/join_request.hpp"

namespace pessoa::node {

// Asks one address after the other, again and again, until one has answered, as long as the handle is kept.
// `done` is called at most once, on the loop, which must outlive the handle; it may drop the handle. An id
// that was reserved and not used is never used again. Errors: timed_out, with the last answer of each
// address; the first address's refusal if all refuse for good. Requires: an address.
[[nodiscard]] std::shared_ptr<void> join_cluster(io_loop& loop, random_source& random, join_request request,
                                                 std::function<void(result<cluster_entry>)> done);

// The frame with which another listener of a node answers a node that took it for the peer listener. `listener` is for
// the message: "the port for clients".
std::string wrong_port_refusal(std::string_view listener, const std::string& peer_address);
std::string refusal_frame(const error& why);

} // namespace pessoa::node
