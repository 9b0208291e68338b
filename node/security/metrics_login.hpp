// /metrics of a secured node: over TLS, for a user who may describe the cluster.
#pragma once

#include "api/front.hpp"
#include "node/http/http_request.hpp"

namespace pessoa::node {

// The refusal, or none. `to` is the front of this request's connection.
kj::Promise<std::optional<http_reply>> admit_to_metrics(std::unique_ptr<api::front> to,
                                                        const http_request& request);

} // namespace pessoa::node
