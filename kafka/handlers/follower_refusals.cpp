#include "kafka/handlers/follower_refusals.hpp"

#include "schema/probes.hpp"

namespace pessoa::kafka {

bool follower_refusals::apply(const exchange& x, std::vector<partition_read>& reads) {
  const auto routes = x.to().routes();
  const auto now = x.to().time().now();
  bool names_leader = false;
  for (auto& read : reads) {
    const partition_key key{read.topic, read.partition};
    const auto before = partitions_.extract(key);
    if (!read.is_ahead() && !(read.failed && read.failed->code == ec::not_leader)) continue;
    const auto* route = routes->find_partition(key);
    if (route == nullptr || route->leader == x.to().self()) continue;
    const auto past = before.empty() ? history{} : before.mapped();
    if (read.is_ahead()) {
      const auto since = past.ahead_since.value_or(now);
      if (now - since < ahead_max) {
        partitions_[key] = {past.was_refused, since};
        continue;
      }
      read.failed = error{ec::not_leader, "this follower does not know that offset as committed"};
    }
    // With another epoch one of the two has outdated metadata, and the error is what mends it.
    if (!past.was_refused || read.known_epoch.value_or(route->epoch) != route->epoch
        || !is_among(broker_addresses(x, *routes), route->leader)) {
      partitions_[key] = {true, past.ahead_since};
      continue;
    }
    PESSOA_PROBE("follower_named_leader");
    read.failed.reset();
    read.got = {};
    read.got.high_watermark = read.got.log_start = no_offset;
    read.got.read_replica = route->leader;
    names_leader = true;
  }
  if (std::exchange(routes_seen_, routes).lock() != routes)
    std::erase_if(partitions_,
                  [&](const auto& entry) { return routes->find_partition(entry.first) == nullptr; });
  return names_leader;
}

} // namespace pessoa::kafka
