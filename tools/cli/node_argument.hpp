// A node on the command line: its id, or its host name.
#pragma once

#include "services/program/connection.hpp"

#include <functional>

namespace pessoa::cli {

struct node_argument {
  int32_t id = -1; // unless it has a name
  std::string name = {};
};

// Error of both: invalid_argument.
result<node_argument> parse_node_argument(const std::string& text);
// "4,pessoa-2,3"
result<std::vector<node_argument>> parse_node_arguments(const std::string& text);

// Asks the cluster only about a name. Errors also: those of protocol::find_node_by_name().
client::result<int32_t> resolve_node(const client::cluster& cluster, const node_argument& node);

using nodes_function = std::function<int(const client::cluster&, const std::vector<int32_t>& ids)>;
// Connects, and calls `run` with the ids of the nodes, or prints the error. Returns the exit status.
int with_nodes(program::console& term, const program::connection_options& connection,
               const std::vector<node_argument>& nodes, const nodes_function& run);

} // namespace pessoa::cli
