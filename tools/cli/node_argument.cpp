#include "tools/cli/node_argument.hpp"

#include "node/node_names.hpp"
#include "services/program/values.hpp"

#include <algorithm>

namespace pessoa::cli {

result<node_argument> parse_node_argument(const std::string& text) {
  if (text.find(',') == std::string::npos && text.find_first_not_of("+- 0123456789") != std::string::npos)
    return node_argument{.name = text};
  PESSOA_TRY(const auto id, program::parse_integer(text, 1, INT32_MAX, "a node id"));
  return node_argument{.id = static_cast<int32_t>(id)};
}

result<std::vector<node_argument>> parse_node_arguments(const std::string& text) {
  std::vector<node_argument> out;
  for (size_t begin = 0; begin <= text.size();) {
    const auto end = std::min(text.find(',', begin), text.size());
    PESSOA_TRY(out.emplace_back(), parse_node_argument(text.substr(begin, end - begin)));
    begin = end + 1;
  }
  return out;
}

client::result<int32_t> resolve_node(const client::cluster& cluster, const node_argument& node) {
  if (node.name.empty()) return node.id;
  PESSOA_TRY(const auto info, client::admin{cluster}.info());
  std::vector<node::node_addresses> known;
  known.reserve(info.nodes.size());
  for (const auto& each : info.nodes)
    known.push_back({node_id{each.id}, each.peer, each.rpc});
  PESSOA_TRY(const auto found, node::find_node_by_name(node.name, known));
  return found.value();
}

int with_nodes(program::console& term, const program::connection_options& connection,
               const std::vector<node_argument>& nodes, const nodes_function& run) {
  const auto cluster = program::connect(connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  std::vector<int32_t> ids;
  for (const auto& node : nodes) {
    const auto id = resolve_node(*cluster, node);
    if (!id) return program::fail(term, id.error());
    ids.push_back(*id);
  }
  return run(*cluster, ids);
}

} // namespace pessoa::cli
