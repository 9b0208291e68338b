// A real worker of the query in table_model.hpp.
#pragma once

#include "simulations/workload/table_model.hpp"
#include "simulations/workload/worker_hosts.hpp"

#include <functional>
#include <memory>
#include <string>

namespace pessoa::sim {

// The part of the application that all its workers see. It outlives them.
struct table_deployment {
  table_query query; // a worker of another statement or release is killed
  random_source& random;
  std::function<void(const client::received&)> on_read;
  world_time outage_until = 0; // no worker runs before then
  bool outage_kills = false;   // otherwise the workers stop in order
};

std::unique_ptr<hosted_worker> launch_table_worker(const table_deployment& of, client_process& in,
                                                   sim_disk& disk,
                                                   std::function<void(const std::string&)> log);

} // namespace pessoa::sim
