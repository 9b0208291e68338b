#include "api/replica_statuses.hpp"

#include <kj/vector.h>

namespace pessoa::api {

namespace {

using status_list = std::vector<actors::partition_status>;

bool is_in_sync_here(const actors::partition_route& route, node_id self) {
  return route.hosted != nullptr && protocol::contains(route.isr, self);
}

} // namespace

kj::Promise<status_list> local_replica_statuses(front& node, const replica_queries& queries) {
  using outcome = result<actors::partition_status>;
  auto routes = node.routes();
  kj::Vector<kj::Promise<outcome>> asked;
  for (const auto& [key, offsets] : queries) {
    const auto* route = routes->find_partition(key);
    if (route == nullptr) continue;
    if (route->local != nullptr && offsets.empty())
      asked.add(node.status(*route, /*confirmed=*/false));
    else if (is_in_sync_here(*route, node.self()))
      asked.add(node.copy_status(*route, offsets));
  }
  return kj::joinPromises(asked.releaseAsArray()).then([](kj::Array<outcome> answers) {
    status_list out;
    for (auto& answer : answers)
      if (answer) out.push_back(std::move(*answer));
    return out;
  });
}

kj::Promise<status_list> gather_replica_statuses(front& node, other_nodes& others,
                                                 const replica_queries& queries) {
  auto routes = node.routes();
  std::map<node_id, replica_queries> by_node;
  for (const auto& query : queries)
    if (const auto* route = routes->find_partition(query.first))
      by_node[is_in_sync_here(*route, node.self()) ? node.self() : route->leader].insert(query);
  by_node.erase(node_id{-1});
  kj::Vector<kj::Promise<status_list>> asked;
  for (const auto& [id, some] : by_node) {
    if (id == node.self())
      asked.add(local_replica_statuses(node, some));
    else
      asked.add(others.replica_statuses(id, some).then(
          [](result<status_list> answer) { return answer ? std::move(*answer) : status_list{}; }));
  }
  return kj::joinPromises(asked.releaseAsArray()).then([](kj::Array<status_list> parts) {
    status_list out;
    for (auto& part : parts)
      std::move(part.begin(), part.end(), std::back_inserter(out));
    return out;
  });
}

} // namespace pessoa::api
