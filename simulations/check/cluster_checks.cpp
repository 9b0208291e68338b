#include "simulations/check/cluster_checks.hpp"

#include "actors/routing.hpp"
#include "node/node_view.hpp"
#include "persistence/log/log_files.hpp"
#include "simulations/check/copies.hpp"

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>

namespace pessoa::sim {

namespace {

constexpr size_t epochs_max = 16; // of a partition, that are compared one by one
constexpr size_t replicas_wanted = 3;

std::string text(offset at) { return std::to_string(at.value()); }
std::string text(leader_epoch epoch) { return std::to_string(epoch.value()); }

} // namespace

cluster_checks::cluster_checks(world& of, std::function<damage(const partition_key&)> damaged)
    : world_(of), damaged_(std::move(damaged)),
      quorum_(of, [this](moment what, const node_place& where) { tell(what, where); }),
      restores_(of, [this](const partition_key& key) { return shown(key); }) {
  for (auto& node : of.nodes())
    disks_.emplace(&node, durability_check{node.disk(), node.settings().data});
}

// -- metadata ---

void cluster_checks::look_at(const protocol::metadata_image& image, const node_place& of) {
  if (image.last() < metadata_index{0}) return;
  auto digest = image.digest();
  if (images_.try_emplace(image.last(), digest).first->second != digest)
    return world_.fail("metadata_is_one", "after metadata record " + std::to_string(image.last().value())
                                              + " node " + of.on().address()
                                              + " knows something else than others, or than it did before");
  if (image.last() > newest_) learn(image);
}

void cluster_checks::learn(const protocol::metadata_image& image) {
  newest_ = image.last();
  topics_.clear();
  for (const auto& [id, topic] : image.topics())
    topics_.insert(id);
  for (auto& [id, node] : image.nodes())
    if (!node.fenced && node.registration.feature_level < image.feature_level())
      world_.fail("the_oldest_sets_the_level", "the cluster has feature level "
                                                   + std::to_string(image.feature_level()) + ", and node "
                                                   + std::to_string(id.value()) + " only "
                                                   + std::to_string(node.registration.feature_level));
  for (auto& who : image.voters().voters)
    if (protocol::contains(image.removed_nodes(), who.node))
      world_.fail("the_removed_have_no_vote",
                  "node " + std::to_string(who.node.value()) + " is removed, and a voter");
  if (disks_.size() == 1) return; // an election has no choice
  for (auto& [id, node] : image.nodes()) {
    auto at = parse_host_port(node.registration.rpc);
    for (auto& [place, disk] : disks_)
      if (at.ok() && place->on().address() == at->host) places_[id] = place;
  }
  if (returns_) {
    std::set<partition_key> proposing;
    for (const auto& [key, known] : partitions_)
      if (known.proposed) proposing.insert(key);
    returns_->look_at(image, proposing);
  }
  for (auto& [key, known] : partitions_)
    if (image.find(key.topic) == nullptr) known.in_sync = known.eligible = {};
  for (auto& [id, topic] : image.topics()) {
    if (topic.settings.compacts()) // the policy may change, and what has gone stays away
      compacted_[id] = compacted_[id] || topic.settings.removes();
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      partition_key key{id, partition_id{static_cast<int32_t>(i)}};
      auto& known = partitions_[key];
      look_at_move(key, known, topic.partitions[i]);
      look_at_empty_log(key, known, image);
      known.was_compared =
          known.was_compared || (topic.partitions[i].isr.empty() && !topic.partitions[i].suspect.empty());
      known.eligible = topic.partitions[i].eligible;
      std::erase_if(known.eligible,
                    [&](node_id node) { return protocol::contains(topic.partitions[i].suspect, node); });
      if (known.in_sync == topic.partitions[i].isr) continue;
      auto before = std::exchange(known.in_sync, topic.partitions[i].isr);
      for (auto member : known.in_sync)
        if (auto place = places_.find(member);
            place != places_.end() && std::find(before.begin(), before.end(), member) == before.end())
          tell(moment::admission, *place->second);
      look_at_copies(key, known);
    }
  }
}

// Knowledge about a replica must not outlive its log (failures R23).
void cluster_checks::look_at_move(const partition_key& key, partition& known,
                                  const protocol::partition_state& now) {
  auto replicas = now.replicas;
  std::sort(replicas.begin(), replicas.end());
  bool moved = !known.replicas.empty() && known.replicas != replicas;
  if (moved && known.replicas_since == now.epoch)
    world_.fail("a_move_begins_an_epoch",
                to_string(key) + " has other replicas, and is still in epoch " + text(now.epoch));
  const bool shrank =
      now.partition_epoch == known.partition_epoch + 1 && replicas.size() < known.replicas.size();
  if (shrank && now.isr.size() < static_cast<size_t>(now.min_in_sync))
    world_.fail("a_removal_leaves_enough",
                to_string(key) + " has lost a replica, and too few are left in sync");
  known.partition_epoch = now.partition_epoch;
  known.replicas = std::move(replicas);
  known.replicas_since = now.epoch;
}

// An eligible replica is stale, and the others have ended before they made the folder of a new partition. The controller hears
// the same when those folders were removed with their records, so it must report a possible loss.
void cluster_checks::look_at_empty_log(const partition_key& key, partition& known,
                                       const protocol::metadata_image& image) {
  if (known.shown > offset{0} || known.looks_lost) return;
  if (const auto& now = *image.find(key); now.leader == node_id{-1}) {
    known.had_stale = !now.stale.empty();
    known.not_stale = now.eligible;
    std::erase_if(known.not_stale, [&](node_id node) { return protocol::contains(now.stale, node); });
  }
  if (!known.had_stale || std::ranges::count(image.losses(), records_lost{key, offset{0}}) == 0) return;
  known.looks_lost = std::ranges::all_of(known.not_stale, [&](node_id id) {
    const auto& node = *places_.at(id);
    return std::ranges::count(node.disk().names_in(node.settings().data + "/topics/" + to_string(key)),
                              "recreated")
           > 0;
  });
}

// -- partitions ---

bool cluster_checks::look_at(const protocol::partition_leader& leader, const node_place& of) {
  if (saw_leader) saw_leader(leader);
  auto& all = partitions_[leader.key()];
  auto& known = all.epochs[leader.epoch()];
  if (known.by != nullptr && known.by != &of) {
    world_.fail("epoch_is_served_once", to_string(leader.key()) + ": nodes " + known.by->on().address()
                                            + " and " + of.on().address() + " both lead in epoch "
                                            + text(leader.epoch()));
    return false;
  }
  epoch now{&of, leader.begin(), leader.high_watermark()};
  if (known.by == nullptr) {
    auto& newest = newest_leaders_[to_string(leader.key())];
    if (leader.epoch() > newest.epoch) newest = {leader.epoch(), of.on().address()};
    tell(moment::election, of);
  }
  if (bool proposes = leader.in_sync().outstanding().has_value();
      proposes != std::exchange(all.proposed, proposes) && proposes)
    tell(moment::proposal, of);
  bool moved = known.by == nullptr || now.high_watermark != known.high_watermark;
  known = now;
  if (compacted_.contains(leader.key().topic)) look_at_compaction(leader.key(), all, of);
  if (!moved || !compare(leader.key(), all, leader.epoch(), now)) return false;
  if (all.epochs.size() > epochs_max) {
    all.committed_before = std::max(all.committed_before, all.epochs.begin()->second.high_watermark);
    all.epochs.erase(all.epochs.begin());
  }
  if (!leader.serves() || now.high_watermark <= all.shown) return false;
  all.shown = now.high_watermark;
  look_at_copies(leader.key(), all);
  return true;
}

// An epoch begins with all that was committed before, and none before it commits more.
bool cluster_checks::compare(const partition_key& key, const partition& all, leader_epoch number,
                             const epoch& one) {
  auto wrong = [&](const std::string& which, offset committed, leader_epoch later, offset begin) {
    world_.fail("high_watermark_stays", to_string(key) + ": epoch " + text(later) + " began at " + text(begin)
                                            + ", and " + which + " has committed what is below "
                                            + text(committed));
    return false;
  };
  // A deposed leader may still serve an epoch that is older than all that are remembered.
  const bool forgotten = all.epochs.size() > epochs_max && number == all.epochs.begin()->first;
  if (!forgotten && all.committed_before > one.begin)
    return wrong("an earlier one", all.committed_before, number, one.begin);
  for (auto& [other, its] : all.epochs) {
    if (other < number && its.high_watermark > one.begin)
      return wrong("epoch " + text(other), its.high_watermark, number, one.begin);
    if (other > number && one.high_watermark > its.begin)
      return wrong("epoch " + text(number), one.high_watermark, other, its.begin);
  }
  return true;
}

// A record that may still go must not take the value before it with it (failures R24).
void cluster_checks::look_at_compaction(const partition_key& key, const partition& all,
                                        const node_place& on) {
  auto data = on.disk().content(on.settings().data + "/topics/" + to_string(key) + "/state");
  auto state =
      data ? persistence::log_state::decode(*data) : result<persistence::log_state>{ec::not_found, ""};
  if (!state) return;
  auto committed = all.committed_before;
  for (auto& [number, one] : all.epochs)
    committed = std::max(committed, one.high_watermark);
  if (state->compacted_to > committed)
    world_.fail("compaction_stays_below", to_string(key) + " on node " + on.on().address()
                                              + " is compacted up to " + text(state->compacted_to)
                                              + ", and committed up to " + text(committed));
}

void cluster_checks::look_at_copies(const partition_key& key, const partition& of) {
  if (disks_.size() == 1 || damaged_(key) != damage::none) return; // of one node its own checks look
  auto electable = of.in_sync;
  electable.insert(electable.end(), of.eligible.begin(), of.eligible.end());
  for (auto id : electable) {
    auto found = places_.find(id);
    // Records that are only in a node's journal return to the segments at its next start.
    if (found == places_.end() || !found->second->ready()) continue;
    // A node that has replaced another has its address, but not its replicas.
    if (found->second->id() != id || damaged_replicas_.has(*found->second, key)) continue;
    auto& disk = disks_.at(found->second);
    auto why = disk.look(key, of.shown);
    if (why) { // the copy may have been cut and written again since
      disk.forget(key);
      why = disk.look(key, of.shown);
    }
    if (why)
      return world_.fail("committed_is_on_each_disk", to_string(key) + " is committed up to " + text(of.shown)
                                                          + ", and not on the disk of node "
                                                          + found->second->on().address()
                                                          + ", which an election could choose: " + *why);
  }
}

offset cluster_checks::shown(const partition_key& key) const {
  auto found = partitions_.find(key);
  return found == partitions_.end() ? offset{0} : found->second.shown;
}

bool cluster_checks::others_can_refute(const node_place& node) const {
  for (const auto& [key, known] : partitions_) {
    if (!has_topic(key.topic) || !protocol::contains(known.replicas, node.id())) continue;
    const auto end = end_on_disk(node, key);
    if (end >= known.shown) continue;
    for (const auto id : known.replicas) {
      if (protocol::contains(known.in_sync, id) || protocol::contains(known.eligible, id) || id == node.id())
        continue;
      if (high_watermark_on_disk(*places_.at(id), key) <= end) return false;
    }
  }
  return true;
}

leadership cluster_checks::newest_leader(const std::string& key) const {
  auto found = newest_leaders_.find(key);
  return found == newest_leaders_.end() ? leadership{} : found->second;
}

std::optional<std::string> cluster_checks::difference() const {
  for (auto& entry : partitions_) {
    const auto& key = entry.first;
    const auto& known = entry.second;
    if (known.in_sync.size() < 2 || damaged_(key) != damage::none) continue;
    auto compacted = compacted_.find(key.topic);
    if (compacted != compacted_.end() && compacted->second) continue;
    // Damage below the start of a log is never repaired, and hides the rest of its segment from this comparison.
    auto intact = known.in_sync;
    std::erase_if(intact, [&](node_id id) { return damaged_replicas_.has(*places_.at(id), key); });
    for (auto id : intact) {
      auto& first = *places_.at(intact.front());
      auto& other = *places_.at(id);
      auto why = compacted == compacted_.end() ? sim::difference(key, first, other, known.shown)
                                               : difference_of_values(key, first, other, known.shown);
      if (why) return why;
    }
  }
  return std::nullopt;
}

// -- the calm ---

std::optional<std::string> cluster_checks::trouble() const {
  for (auto& node : world_.nodes())
    if (auto why = node.retired() ? std::nullopt : trouble(node))
      return "node " + node.on().address() + ": " + *why;
  return std::nullopt;
}

std::optional<std::string> cluster_checks::trouble(const node_place& node) const {
  if (!node.ready()) return "it is not up";
  auto& env = *node.life()->service()->env;
  auto routes = env.routes->load();
  const auto members = static_cast<size_t>(std::ranges::count(world_.nodes(), false, &node_place::retired));
  if (routes->nodes.size() != members) return "it knows " + std::to_string(routes->nodes.size()) + " nodes";
  auto level = node.feature_level();
  for (auto& each : world_.nodes())
    level = std::min(level, each.feature_level());
  if (routes->feature_level != level)
    return "it knows feature level " + std::to_string(routes->feature_level) + " of the cluster";
  const auto& first = *std::ranges::find(world_.nodes(), false, &node_place::retired);
  if (env.metadata_leader.load() != first.environment()->metadata_leader.load())
    return "it takes another node for the controller than others do";
  auto view = node::view_of(env);
  const auto is_excused = [this](const records_lost& loss) {
    const auto known = partitions_.find(loss.key);
    if (known == partitions_.end()) return false;
    // After an election among restarted replicas, no node can know that a tail was never committed. After a failover it must.
    if (loss.end == no_offset && loss.kept_by != node_id{-1}) return known->second.was_compared;
    return known->second.looks_lost && loss == records_lost{loss.key, offset{0}};
  };
  if (std::ranges::any_of(view.routes->losses, is_excused)) {
    auto others = std::make_shared<actors::routing_snapshot>(*view.routes);
    std::erase_if(others->losses, is_excused);
    view.routes = std::move(others);
  }
  auto health = api::judge_health(view);
  if (!health.reasons.empty()) return health.reasons.front();
  for (auto& [id, topic] : routes->topics)
    for (auto& partition : topic->partitions) {
      if (partition.move != nullptr) return "a partition of " + topic->name + " still moves";
      if (partition.replicas.size() != std::min(replicas_wanted, members))
        return "a partition of " + topic->name + " has " + std::to_string(partition.replicas.size())
               + " replicas";
    }
  return std::nullopt;
}

} // namespace pessoa::sim
