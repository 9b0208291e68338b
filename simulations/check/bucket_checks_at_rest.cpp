// The bucket when faults and writes are over: it has every log, and nothing else.
#include "simulations/check/bucket_checks.hpp"

#include "actors/routing.hpp"
#include "protocol/archive/catalog_format.hpp"
#include "protocol/archive/damage_note.hpp"
#include "protocol/archive/sign_of_life.hpp"
#include "schema/base/joined.hpp"
#include "simulations/check/copies.hpp"

#include <algorithm>

namespace pessoa::sim {

namespace {

bool has_current_catalog(const sim_bucket& bucket, const actors::routing_snapshot& routes) {
  const auto is_current = [&](const protocol::catalog_topic& saved) {
    const auto* topic = routes.find(saved.id);
    return topic != nullptr && topic->name == saved.name && topic->chosen == saved.config
           && std::cmp_equal(topic->partitions.size(), saved.partitions);
  };
  return std::ranges::any_of(bucket.objects(), [&](const auto& object) {
    if (!protocol::position_of_catalog(routes.archive, object.first)) return false;
    const auto catalog = protocol::decode_catalog(object.second);
    return catalog && catalog->topics.size() == routes.topics.size()
           && std::ranges::all_of(catalog->topics, is_current);
  });
}

} // namespace

void bucket_checks::await_rest() {
  // A late PUT may bring a dead object back, which leaders look for once in so many intervals.
  constexpr int64_t sweep_intervals = 144;
  constexpr world_time retries_max = 90 * second, interval_max = 2 * second;
  const auto interval = world_.nodes().front().settings().bucket_interval.count();
  if (interval > interval_max) return; // that would take hours
  const auto deadline = world_.now() + sim_bucket::late_max + retries_max + sweep_intervals * interval;
  auto open = unrest();
  for (; open && world_.now() < deadline && !world_.failed(); open = unrest())
    world_.run_until(world_.now() + 170 * millisecond);
  if (open) return world_.fail(open->check, open->why);
  for (const auto& [key, known] : partitions_)
    if (!known.objects.empty() && !is_damaged_(key)) compare_with_leader(key, known);
}

std::optional<bucket_checks::complaint> bucket_checks::unrest() const {
  const auto ready = std::ranges::find_if(world_.nodes(), &node_place::ready);
  if (ready == world_.nodes().end()) return complaint{uploads, "no node is up"};
  const auto routes = ready->environment()->routes->load();
  for (const auto& [id, topic] : routes->topics)
    for (size_t i = 0; i < topic->partitions.size(); ++i)
      if (auto late = lagging({id, partition_id{static_cast<int32_t>(i)}}, topic->config.uploads())) {
        late->why = joined(topic->name, "/", i, ": ", late->why);
        return late;
      }
  if (!has_current_catalog(world_.bucket(), *routes))
    return complaint{uploads, "no catalog has the topics as they are"};
  if (auto leak = leaked(*routes)) return leak;
  for (const auto& node : world_.nodes())
    if (node.ready() && routes->nodes.contains(node.id())
        && !world_.bucket().objects().contains(protocol::sign_key(routes->archive, node.id())))
      return complaint{uploads, node.name() + " has written no sign of life"};
  if (world_.bucket().changes_under_way() > 0) return complaint{leaks, "nodes still change the bucket"};
  return std::nullopt;
}

std::optional<bucket_checks::complaint> bucket_checks::lagging(const partition_key& key,
                                                               bool uploads_records) const {
  if (is_damaged_(key)) return std::nullopt; // it may have no leader
  const auto leader = newest_leader(key);
  if (leader.node == nullptr) return complaint{uploads, "it has no leader"};
  const auto& known = partitions_.at(key);
  const auto report = [&](const std::string& what) {
    return complaint{uploads, joined("its log has the offsets ", leader.log_start, " to ", leader.last_stable,
                                     " on ", leader.node->name(), ", and the bucket ", what)};
  };
  const bool is_due = uploads_records && leader.last_stable > leader.log_start;
  if (known.objects.empty()) return is_due ? std::optional{report("nothing")} : std::nullopt;
  const auto& newest = known.objects.rbegin()->second.header;
  const auto common = common_end(known, known.writers.at(newest.number), known.epochs.rbegin()->first);
  if (newest.end > std::max(common, newest.start)) return report("another history");
  if (!uploads_records && newest.start >= newest.end) return std::nullopt; // no record is left to delete
  if (newest.start != leader.log_start || (is_due && newest.end != leader.last_stable))
    return report(joined(newest.start, " to ", newest.end));
  return std::nullopt;
}

bool bucket_checks::may_stay(const actors::routing_snapshot& routes, const std::string& key,
                             const bytes& content) const {
  if (key.starts_with(protocol::groups_folder(routes.archive))) return true;
  if (protocol::decode_damage_note(content))
    return std::ranges::any_of(partitions_, [&](const auto& each) {
      return has_topic_(each.first.topic) && key == protocol::damage_note_key(routes.archive, each.first);
    });
  if (const auto sign = protocol::decode_sign(content))
    return key == protocol::sign_key(routes.archive, sign->node);
  // A node removes its probes after each start. That misses a later arrival, and a node that never starts again.
  if (!key.starts_with(protocol::archive_folder(routes.archive) + "probe/")) return false;
  const auto is_running_owner = [&](const node_place& node) {
    return node.ready() && routes.nodes.contains(node.id())
           && key.starts_with(protocol::probe_folder(routes.archive, node.id()));
  };
  return late_keys_.contains(key) || std::ranges::none_of(world_.nodes(), is_running_owner);
}

std::optional<bucket_checks::complaint> bucket_checks::leaked(const actors::routing_snapshot& routes) const {
  const auto& archive = routes.archive;
  for (const auto& [key, known] : partitions_)
    for (const auto& [number, object] : known.objects) {
      const auto& newest = known.objects.rbegin()->second.header;
      if (!has_topic_(key.topic))
        return complaint{leaks, to_string(key) + " is deleted, and still has objects"};
      if (!is_on_path(newest, number) && !is_abandoned(newest, number) && !is_damaged_(key))
        return complaint{leaks, joined(to_string(key), " still has the dead object ", number)};
    }
  // A controller that ended before its choice was committed has left a folder of another archive.
  const auto folder = to_string(archive) + "/";
  std::map<std::string, protocol::object_number> newest_by_receipt;
  for (const auto& [key, known] : partitions_)
    if (!known.objects.empty())
      newest_by_receipt[protocol::receipt_key(archive, key)] = known.objects.rbegin()->first;
  size_t catalogs = 0;
  for (const auto& [key, content] : world_.bucket().objects()) {
    if (!key.starts_with(folder) || is_key_of_partition(key) || may_stay(routes, key, content)) continue;
    if (const auto newest = newest_by_receipt.find(key); newest != newest_by_receipt.end()) {
      if (const auto receipt = protocol::decode_receipt(content);
          receipt && receipt->object <= newest->second)
        continue;
      return complaint{uploads, key + " names no uploaded object"};
    }
    if (!key.starts_with(folder + "catalog/")) return complaint{leaks, "the bucket still has " + key};
    ++catalogs;
  }
  if (catalogs != 1) return complaint{leaks, joined("the bucket has ", catalogs, " catalogs")};
  return std::nullopt;
}

// Readers compare the evicted records.
void bucket_checks::compare_with_leader(const partition_key& key, const partition& known) {
  const auto& newest = known.objects.rbegin()->second.header;
  std::map<offset, std::pair<leader_epoch, uint32_t>> archived;
  for (const auto& [number, object] : known.objects)
    if (is_on_path(newest, number))
      for (const auto& batch : batches_of(object).value_or(std::vector<batch_header>{}))
        archived[batch.base_offset] = {batch.epoch, batch.crc};
  const auto& node = *newest_leader(key).node;
  each_frame(node, key, [&](const auto& frame, byte_view) {
    const auto& batch = frame.batch;
    // The first batch may have lost its front on either side.
    if (batch.base_offset <= newest.start || batch.base_offset >= newest.end) return;
    if (archived[batch.base_offset] != std::pair{batch.epoch, batch.crc})
      fail(one_history, newest,
           joined("leads to another batch at offset ", batch.base_offset, " than ", node.name(), " has"));
  });
}

} // namespace pessoa::sim
