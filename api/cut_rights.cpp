#include "api/cut_rights.hpp"

#include "api/rights.hpp"
#include "schema/cut_offsets.hpp"

#include <algorithm>

namespace pessoa::api {

result<void> permit_fetch(const front& to, const protocol::fetch_offsets& request) {
  const auto routes = to.routes();
  const auto is_readable_table = [&](const partition_key& partition) {
    const auto* topic = routes->find(partition.topic);
    return topic != nullptr && !topic->config.ownership.owner.empty()
           && cut_group_of(topic->config.ownership.owner) == request.group
           && may(to, rights::fetch, resource_kind::topic, topic->name);
  };
  if (!request.awaited.empty() && std::ranges::all_of(request.awaited, is_readable_table)) return {};
  return permit(to, rights::fetch_offsets, resource_kind::group, request.group);
}

} // namespace pessoa::api
