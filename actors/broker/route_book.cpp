#include "actors/broker/route_book.hpp"

#include "actors/route_handles.hpp"
#include "schema/default_retention.hpp"
#include "schema/internal_topics.hpp"

#include <algorithm>

namespace pessoa::actors {

namespace {

partition_route route_of(const protocol::partition_state& wanted, const partition_key& key,
                         const protocol::hosted_replicas& hosting, const local_replicas& local,
                         node_id self) {
  partition_route route;
  route.leader = wanted.leader;
  route.epoch = wanted.epoch;
  route.replicas = wanted.replicas;
  route.isr = wanted.isr;
  route.eligible = wanted.eligible;
  route.suspect = wanted.suspect;
  route.min_in_sync = wanted.min_in_sync;
  route.pinned = wanted.pinned;
  if (!wanted.target.empty())
    route.move = std::make_shared<partition_move>(
        partition_move{wanted.target, wanted.reason, wanted.adding, wanted.removing});
  auto* hosted = hosting.find(key);
  if (hosted == nullptr) return route;
  route.offline = hosted->failure;
  auto found = local.find(key);
  if (found == local.end() || hosted->stage != protocol::replica_stage::open) return route;
  route.hosted = make_handle<replica_handle>(found->second.replica);
  // Only the epoch that the metadata names may be served.
  if (wanted.leader == self && hosted->leads == wanted.epoch) {
    route.local = make_handle<leader_handle>(found->second.leader);
    route.coordinator = make_handle<coordinator_handle>(found->second.coordinator);
    route.transaction_coordinator =
        make_handle<transaction_coordinator_handle>(found->second.transaction_coordinator);
  }
  return route;
}

} // namespace

void route_book::changed(const protocol::metadata_changes& what) {
  topics_.insert(what.topics.begin(), what.topics.end());
  topics_.insert(what.settings.begin(), what.settings.end());
  partitions_.insert(what.partitions.begin(), what.partitions.end());
}

void route_book::set_dispatcher(const std::string& queue, const dispatcher_actor& actor) {
  if (actor != nullptr)
    newest_.dispatchers.insert_or_assign(queue, make_handle<dispatcher_handle>(actor));
  else
    newest_.dispatchers.erase(queue);
}

std::shared_ptr<const routing_snapshot> route_book::next(const protocol::metadata_image& image,
                                                         const protocol::hosted_replicas& hosting,
                                                         const local_replicas& local, node_id self,
                                                         node_id controller) {
  sources from{image, hosting, local, self};
  for (auto it = partitions_.begin(); it != partitions_.end();) {
    auto id = it->topic;
    std::vector<size_t> changed;
    for (; it != partitions_.end() && it->topic == id; ++it)
      changed.push_back(static_cast<size_t>(it->index.value()));
    if (topics_.count(id) > 0) continue;
    patch(from, id, std::move(changed));
  }
  for (auto& id : topics_)
    make_anew(from, id);
  partitions_.clear();
  topics_.clear();

  newest_.index = image.last();
  newest_.cluster = image.cluster();
  newest_.archive = image.bucket().archive;
  newest_.bucket = image.bucket();
  note_history(image);
  newest_.feature_level = image.feature_level();
  newest_.controller = controller;
  newest_.recovery = image.recovery();
  newest_.losses = image.losses();
  newest_.move_settings = image.move_settings();
  newest_.access = image.access();
  newest_.removed_nodes = image.removed_nodes();
  newest_.voters.clear();
  for (auto& voter : image.voters().voters)
    newest_.voters.push_back(voter.node);
  if (newest_.voters.empty() && controller != node_id{-1}) newest_.voters.push_back(controller);
  newest_.nodes.clear();
  for (auto& [id, node] : image.nodes())
    newest_.nodes[id] =
        node_route{node.registration, node.life, node.fenced, node.left, id == self || linked_.count(id) > 0,
                   image.load(id),    node.marks};
  return std::make_shared<const routing_snapshot>(newest_);
}

void route_book::note_history(const protocol::metadata_image& image) {
  auto has_no_bucket = [](const auto& node) { return node.second.registration.bucket == ""; };
  if (!newest_.history && std::ranges::all_of(image.nodes(), has_no_bucket)) return;
  if (!newest_.history || *newest_.history != image.history())
    newest_.history = std::make_shared<const protocol::term_history>(image.history());
  const auto& deleted = image.deleted_topics();
  const auto& known = newest_.deleted_topics;
  if (known && std::ranges::equal(*known, deleted, {}, {}, &topic_deleted::topic)) return;
  std::vector<topic_id> ids;
  ids.reserve(deleted.size());
  for (const auto& each : deleted)
    ids.push_back(each.topic);
  newest_.deleted_topics = std::make_shared<const std::vector<topic_id>>(std::move(ids));
}

void route_book::make_anew(const sources& from, const topic_id& id) {
  auto* topic = from.image.find(id);
  if (topic == nullptr) {
    auto old = newest_.topics.find(id);
    if (old == newest_.topics.end()) return;
    // The name may be another topic's by now.
    auto named = newest_.by_name.find(old->second->name);
    if (named != newest_.by_name.end() && named->second == id)
      newest_.by_name.erase(std::string{old->second->name});
    newest_.topics.erase(id);
    return;
  }
  auto route = std::make_shared<topic_route>();
  route->id = topic->id;
  route->name = topic->name;
  route->wanted_replicas = topic->wanted_replicas;
  route->config = topic->settings;
  route->restore = topic->restore;
  route->columns = topic->columns;
  route->chosen = effective_config(
      topic->name, with_implied_retention(topic->name, topic->config, from.image.feature_level()));
  std::vector<partition_route> partitions;
  partitions.reserve(topic->partitions.size());
  for (size_t i = 0; i < topic->partitions.size(); ++i)
    partitions.push_back(route_of(topic->partitions[i], {id, partition_id{static_cast<int32_t>(i)}},
                                  from.hosting, from.local, from.self));
  route->partitions = snapshot_vector<partition_route>{std::move(partitions)};
  newest_.by_name.insert_or_assign(route->name, id);
  newest_.topics.insert_or_assign(id, std::move(route));
}

void route_book::patch(const sources& from, const topic_id& id, std::vector<size_t> partitions) {
  auto* topic = from.image.find(id);
  auto old = newest_.topics.find(id);
  if (topic == nullptr || old == newest_.topics.end()) return;
  auto route = std::make_shared<topic_route>(*old->second);
  const auto count = std::min(topic->partitions.size(), route->partitions.size());
  std::erase_if(partitions, [count](size_t i) { return i >= count; });
  route->partitions.replace(partitions, [&](size_t i) {
    return route_of(topic->partitions[i], {id, partition_id{static_cast<int32_t>(i)}}, from.hosting,
                    from.local, from.self);
  });
  newest_.topics.insert_or_assign(id, std::move(route));
}

} // namespace pessoa::actors
