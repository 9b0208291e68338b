// DescribeCluster: the brokers and the controller, as Metadata tells them, and what a client may do with the cluster.
#include "kafka/handlers/handlers.hpp"

namespace pessoa::kafka {

namespace {

constexpr int8_t of_brokers = 1, of_controllers = 2;

} // namespace

template <>
kj::Promise<answer> describe_cluster_handler::handle(exchange x, describe_cluster_request asked) {
  describe_cluster_response out;
  if (asked.endpoint_type != of_brokers) {
    bool is_known = asked.endpoint_type == of_controllers;
    out.error_code = +(is_known ? number::mismatched_endpoint_type : number::unsupported_endpoint_type);
    out.error_message = is_known ? "this is a broker: controllers have no addresses of their own"
                                 : "there is no such type of endpoint";
    return reply(x, out);
  }
  auto routes = x.to().routes();
  auto known = broker_addresses(x, *routes);
  out.cluster_id = to_string(routes->cluster);
  if (is_among(known, routes->controller)) out.controller_id = routes->controller.value();
  for (auto& broker : known) {
    auto& entry = out.brokers.emplace_back();
    entry.broker_id = broker.node.value();
    entry.host = broker.at.host;
    entry.port = broker.at.port;
    if (!broker.rack.empty()) entry.rack = broker.rack;
  }
  if (asked.include_cluster_authorized_operations)
    out.cluster_authorized_operations = x.allowed_of(cluster_operations, resource_kind::cluster);
  return reply(x, out);
}

} // namespace pessoa::kafka
