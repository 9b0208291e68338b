#include "api/operator_requests.hpp"

#include "protocol/metadata/operator_decision.hpp"
#include "schema/base/joined.hpp"
#include "schema/feature_level.hpp"

namespace pessoa::api {

namespace {

struct change_describer {
  std::string operator()(const move_partition_request& request) const {
    const auto name = joined(pessoa::quoted(request.topic), "[", request.partition, "]");
    if (request.what == move_partition_request::action::cancel) return "cancelled the move of " + name;
    if (request.what == move_partition_request::action::unpin) return "unpinned " + name;
    return "began to move " + name + " to " + node_names(request.target);
  }
  std::string operator()(const configure_moves_request& request) const {
    std::string out = !request.paused ? "" : *request.paused ? "paused balancing" : "resumed balancing";
    if (request.bytes_per_second == 0) return out;
    return joined(out, out.empty() ? "" : " and ", "limited moves to ", request.bytes_per_second,
                  " bytes a second");
  }
  std::string operator()(const elect_leader_request& request) const {
    if (request.validate_only) return "";
    if (request.ends_wait)
      return joined("ended the wait of ", pessoa::quoted(request.topic), "[", request.partition,
                    "] for replicas that are down");
    if (request.origin)
      return joined("continued ", pessoa::quoted(request.topic), "[", request.partition, "] from the bucket");
    return joined("elected ", request.unclean ? "an unclean" : "the preferred", " leader of ",
                  pessoa::quoted(request.topic), "[", request.partition, "]");
  }
  std::string operator()(const drain_node_request& request) const {
    return joined(request.drain ? "drained" : "undrained", " node ", request.node);
  }
  std::string operator()(const remove_nodes_request& request) const {
    return (request.cancel ? "cancelled the removal of " : "began to remove ") + node_names(request.nodes);
  }
  std::string operator()(const check_stop_request&) const { return ""; }
  std::string operator()(const describe_controller_request&) const { return ""; }
  std::string operator()(const describe_load_request& /*request*/) const { return ""; }
};

} // namespace

std::string describe_change(const operator_request& request) {
  return std::visit(change_describer{}, request);
}

result<void> check_upgraded(const actors::routing_snapshot& routes, int32_t level) {
  if (routes.feature_level >= level) return {};
  std::vector<node_id> older;
  for (const auto& [id, node] : routes.nodes)
    if (node.registration.feature_level < level) older.push_back(id);
  return feature_level_missing(older);
}

} // namespace pessoa::api
