#include "actors/compaction/erasure_watch.hpp"

#include "actors/routing.hpp"
#include "persistence/removed_nodes.hpp"
#include "protocol/metadata/compaction_rules.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"

#include <algorithm>
#include <set>

namespace pessoa::actors {

namespace {

bool is_replica_of(const partition_route& route, node_id node) {
  return protocol::contains(route.replicas, node)
         || (route.move != nullptr && protocol::contains(route.move->adding, node));
}

} // namespace

void erasure_watch::note(const partition_key& key, replica_progress progress) {
  const std::lock_guard lock{mutex_};
  auto& known = replicas_[key];
  // The journal has had all older records by now. It is purged also if nobody waits for the request any more.
  if (!progress.left && (known.left || known.request != progress.request))
    purges_[key.topic] = {progress.request, journal_.request(duration{0})};
  known = std::move(progress);
}

void erasure_watch::forget(const partition_key& key) {
  const std::lock_guard lock{mutex_};
  replicas_.erase(key);
  purges_.erase(key.topic);
}

result<compaction_progress> erasure_watch::progress(const topic_id& id) {
  const auto routes = env_.routes->load();
  const auto* topic = routes->find(id);
  if (topic == nullptr) return error{ec::unknown_topic_id, joined("there is no topic ", id)};
  PESSOA_CHECK(protocol::check_can_be_compacted(topic->name, topic->config, topic->restore));
  if (topic->config.compaction.number() == 0)
    return error{ec::not_found,
                 joined("no compaction of topic ", pessoa::quoted(topic->name), " was requested")};
  compaction_progress out;
  add_replicas(*topic, out);
  add_former_replicas(*topic, out);
  if (out.remnants.empty()) add_journal(*topic, out);
  add_kept_copies(*topic, out);
  return out;
}

void erasure_watch::add_replicas(const topic_route& topic, compaction_progress& out) const {
  const auto& request = topic.config.compaction;
  const std::lock_guard lock{mutex_};
  for (partition_id index{0}; request.target(index) && topic.find(index) != nullptr;
       index = partition_id{index.value() + 1}) {
    const auto& route = *topic.find(index);
    if (!is_replica_of(route, env_.self)) continue;
    const auto wait = [&](const std::string& why) {
      out.remnants.push_back(
          {remnant::outlook::waiting, "replica",
           joined(topic.name, '[', index, "] on node ", env_.self, ' ', why),
           "'pessoa status' names the cause; the replica is compacted when that has ended"});
    };
    const auto found = replicas_.find({topic.id, index});
    const bool is_known = found != replicas_.end() && found->second.request >= request.number();
    if (route.offline)
      wait("is offline: " + route.offline->message);
    else if (route.leader == node_id{-1})
      wait("has no leader");
    else if (!is_known)
      wait("has not begun");
    else if (found->second.left)
      out.remnants.push_back(*found->second.left);
    else if (found->second.tombstones_end > offset{0})
      out.tombstones_end[index] = found->second.tombstones_end;
  }
}

// Replicas that have moved away, or were deleted and are not freed yet; and copies that a repair has begun.
void erasure_watch::add_former_replicas(const topic_route& topic, compaction_progress& out) const {
  std::set<std::string> present;
  for (int32_t i = 0; i < std::ssize(topic.partitions); ++i)
    if (const partition_id index{i}; is_replica_of(*topic.find(index), env_.self))
      present.insert(joined(path_, "/topics/", to_string(partition_key{topic.id, index})));
  for (const auto& folder : folders_of(topic.id, path_ + "/topics", out))
    if (!present.contains(folder))
      out.remnants.push_back({remnant::outlook::waiting, "replica",
                              joined("node ", env_.self, " has not removed ", folder, " yet"),
                              "the node's log says why; a restart tries again"});
}

void erasure_watch::add_journal(const topic_route& topic, compaction_progress& out) {
  std::unique_lock lock{mutex_};
  auto& purge = purges_[topic.id];
  if (const auto request = topic.config.compaction.number(); purge.request < request)
    purge = {request, journal_.request(duration{0})};
  const auto number = purge.number;
  lock.unlock();
  journal_.look();
  const auto is_complete = journal_.is_complete(number);
  if (!is_complete)
    out.remnants.push_back(
        {remnant::outlook::waiting, "journal",
         joined("node ", env_.self, " cannot purge its journal: ", is_complete.error().message),
         "repair its offline replicas, and restart it"});
  else if (!*is_complete)
    out.remnants.push_back(
        {remnant::outlook::going, "journal", joined("node ", env_.self, " purges its journal")});
}

// Only a person can tell whether these are the last copy of something.
void erasure_watch::add_kept_copies(const topic_route& topic, compaction_progress& out) const {
  auto folders = folders_of(topic.id, path_ + "/set-aside", out);
  for (const auto& folder : folders)
    out.remnants.push_back({remnant::outlook::staying, "set-aside",
                            joined("node ", env_.self, " has set records of the topic aside in ", folder),
                            joined("look at them with ", cited(command_for("set-aside --data", path_)),
                                   ", and delete that folder")});
  // Their journals may have records of any topic.
  for (const auto& folder : list(joined(path_, '/', persistence::removed_nodes_folder), out))
    out.remnants.push_back({remnant::outlook::staying, "set-aside",
                            joined("node ", env_.self, " keeps the files of a removed node in ", folder),
                            "delete that folder"});
  const std::lock_guard lock{mutex_};
  for (auto at = replicas_.lower_bound({topic.id, partition_id{0}});
       at != replicas_.end() && at->first.topic == topic.id; ++at)
    if (at->second.bucket) out.remnants.push_back(*at->second.bucket);
}

std::vector<std::string> erasure_watch::folders_of(const topic_id& topic, const std::string& folder,
                                                   compaction_progress& out) const {
  auto paths = list(folder, out);
  std::erase_if(paths, [&, id = to_string(topic)](const std::string& path) {
    return path.find(id, folder.size()) == std::string::npos;
  });
  return paths;
}

std::vector<std::string> erasure_watch::list(const std::string& folder, compaction_progress& out) const {
  if (!env_.disk->exists(folder)) return {};
  auto names = env_.disk->list_directory(folder);
  if (!names) {
    out.remnants.push_back({remnant::outlook::waiting, "node",
                            joined("node ", env_.self, " cannot list ", folder, ": ", names.error().message),
                            "check its disk"});
    return {};
  }
  for (auto& name : *names)
    name = joined(folder, '/', name);
  return std::move(*names);
}

} // namespace pessoa::actors
