// ListConfigResources: topics and brokers. Kafka's other types of resources are known, and there are none of them.
#include "kafka/handlers/handlers.hpp"
#include "kafka/handlers/topic_settings.hpp"

#include <algorithm>

namespace pessoa::kafka {

namespace {

answer list_resources(const exchange& x, const std::vector<int8_t>& types) {
  list_config_resources_response out;
  for (auto type : types)
    if (type != topic_resource && type != broker_resource && type != logger_resource
        && type != client_metrics_resource && type != group_resource)
      out.error_code = +number::unsupported_version;
  if (x.version == 0 || out.error_code != 0) return reply(x, out);
  auto is_wanted = [&](int8_t type) { return types.empty() || std::ranges::count(types, type) > 0; };
  const auto routes = x.to().routes();
  if (is_wanted(topic_resource))
    for (const auto& [name, id] : routes->by_name)
      out.config_resources.push_back({name, topic_resource});
  if (is_wanted(broker_resource))
    for (const auto& broker : broker_addresses(x, *routes))
      out.config_resources.push_back({std::to_string(broker.node.value()), broker_resource});
  return reply(x, out);
}

} // namespace

template <>
kj::Promise<answer> list_config_resources_handler::handle(exchange x, list_config_resources_request asked) {
  return in_room(x, [x, types = std::move(asked.resource_types)] { return list_resources(x, types); });
}

} // namespace pessoa::kafka
