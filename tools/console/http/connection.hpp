// HTTP/1.1 for a stream_listener. The loop reads and writes; requests are handled on workers.
//
// Bodies and large responses are charged to budgets, and each wait for the caller has a deadline. So a slow or
// stalled caller holds a bounded amount of memory for a bounded time.
#pragma once

#include "node/stream/stream_listener.hpp"
#include "tools/console/http/request_handlers.hpp"
#include "tools/console/http/workers.hpp"

namespace pessoa::console {

// Without those that have a subscription. Further ones wait for their turn.
inline constexpr size_t connections_max = 256;

// `threads` must outlive the listener.
std::shared_ptr<node::stream_protocol> make_http_protocol(request_handlers handlers, workers& threads);

} // namespace pessoa::console
