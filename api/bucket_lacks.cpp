#include "api/bucket_lacks.hpp"

#include "schema/base/joined.hpp"
#include "schema/internal_topics.hpp"

#include <algorithm>

namespace pessoa::api {

namespace {

// Calls `visit` with the state of each partition of the offsets topic that this node leads, and its epoch.
template <class Visit>
void each_led_group_partition(const actors::node_bucket& bucket, const actors::routing_snapshot& routes,
                              node_id self, Visit visit) {
  const auto* topic = routes.find(offsets_topic);
  for (size_t i = 0; topic != nullptr && i < topic->partitions.size(); ++i)
    if (const auto& route = topic->partitions[i]; route.leader == self)
      visit(bucket.groups().of(partition_id{static_cast<int32_t>(i)}), route.epoch);
}

std::string why_offsets_wait(const actors::bucket_status& status) {
  if (status.listings_to_permit == 0 && status.problem.empty())
    return "they are saved once in each --bucket-interval, after the records that were written before them";
  if (!status.problem.empty()) return "they are saved when the node's problem is mended";
  return joined("they are saved when the node is sure that no copy of the cluster uses the archive, in ",
                std::max(status.listings_to_permit, 1), " upkeep intervals");
}

} // namespace

std::vector<bucket_lack> unsaved_at_node(const actors::node_bucket& bucket,
                                         const actors::routing_snapshot& routes, node_id self, instant now) {
  std::vector<bucket_lack> out;
  const auto status = bucket.status();
  if (status == nullptr || routes.bucket.rehearsal) return out;
  std::optional<instant> since;
  each_led_group_partition(bucket, routes, self,
                           [&](const actors::unsaved_groups::state& groups, leader_epoch epoch) {
                             if (!groups.is_saved(epoch))
                               since = std::min(since.value_or(now), groups.waiting_since.value_or(now));
                           });
  if (since)
    out.push_back({"group_offsets", "",
                   "a restore would have older offsets of groups, or none: " + why_offsets_wait(*status),
                   self, std::chrono::duration_cast<std::chrono::milliseconds>(now - *since).count()});
  if (routes.controller == self && status->catalog_index < routes.index)
    out.push_back(
        {"catalog", "",
         "a restore might lack the newest topics and settings: the controller saves them at once if it can",
         self});
  return out;
}

std::vector<bucket_lack> unsaved_without_node(const actors::routing_snapshot& routes) {
  std::vector<bucket_lack> out;
  if (routes.bucket.rehearsal) return out;
  const auto* topic = routes.find(offsets_topic);
  bool lacks_leader = false;
  for (size_t i = 0; topic != nullptr && i < topic->partitions.size(); ++i)
    lacks_leader = lacks_leader || topic->partitions[i].leader == node_id{-1};
  if (lacks_leader)
    out.push_back({"group_offsets", "",
                   "some groups have no coordinator, so their newest offsets may not be saved: see 'pessoa "
                   "cluster health'"});
  if (routes.controller == node_id{-1})
    out.push_back({"catalog", "",
                   "there is no controller, so the newest topics and settings may not be saved: see 'pessoa "
                   "cluster health'"});
  return out;
}

std::optional<bucket_lack> left_out_topic(const actors::topic_route& topic) {
  if (topic.config.uploads()) return std::nullopt;
  return bucket_lack{"topic", topic.name,
                     topic.config.compacts()
                         ? "it is compacted, so its records stay on the disks: save it with 'pessoa backup'"
                         : "remote.storage.enable is false: set it, or save the topic with 'pessoa backup'"};
}

std::optional<bucket_lack> left_out_access(const actors::routing_snapshot& routes) {
  const auto& access = *routes.access;
  if (access.users.empty() && access.rules.empty() && access.quotas.empty()) return std::nullopt;
  return bucket_lack{"access", "",
                     "users, access rules and quotas are never uploaded: save them with 'pessoa backup'"};
}

std::optional<bucket_lack> left_out_queues(const actors::node_bucket& bucket,
                                           const actors::routing_snapshot& routes, node_id self) {
  bool has_queues = false;
  each_led_group_partition(bucket, routes, self,
                           [&](const actors::unsaved_groups::state& groups, leader_epoch /*epoch*/) {
                             has_queues = has_queues || groups.has_queues;
                           });
  if (!has_queues) return std::nullopt;
  return bucket_lack{"queues", "",
                     "their settings and progress are never uploaded: after a restore, use 'pessoa queue "
                     "create' and 'pessoa queue seek'"};
}

} // namespace pessoa::api
