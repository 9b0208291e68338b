// One process of `pessoa connect run`, or of a view.
#pragma once

#include "services/connect/runtime/definition.hpp"
#include "simulations/workload/worker_hosts.hpp"

namespace pessoa::sim {

std::unique_ptr<hosted_worker>
host_connectors(world& of, client_process& in,
                const std::vector<std::shared_ptr<const connect::definition>>& definitions,
                const std::function<void(const std::string&)>& log);

} // namespace pessoa::sim
