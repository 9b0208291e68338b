// The nodes of a test's cluster.
#pragma once

#include "pessoa/testkit/world.hpp"
#include "simulations/world/world.hpp"

namespace pessoa::testkit {

// The settings of each node. Throws `failure` if the options are wrong.
std::vector<pessoa::node::node_settings> settings_of_nodes(const world_options& options);

// Starts them, and from then on each that is down. Returns their "bootstrap.servers".
std::string start_nodes(sim::world& in, const world_options& options,
                        const std::vector<pessoa::node::node_settings>& settings);

// Connects, and waits until the cluster is healthy with so many nodes. Error: timed_out, with what is missing.
client::result<client::cluster> connect_when_healthy(const std::string& bootstrap, size_t nodes);

} // namespace pessoa::testkit
