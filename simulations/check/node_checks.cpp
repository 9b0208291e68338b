#include "simulations/check/node_checks.hpp"

#include "actors/broker/broker_state.hpp"
#include "actors/controller/controller_state.hpp"
#include "actors/leader/leader_state.hpp"
#include "actors/type_ids.hpp"
#include "node/node_view.hpp"
#include "protocol/metadata/controller_rules.hpp"
#include "schema/internal_topics.hpp"
#include "simulations/world/quick_cast.hpp"

#include <caf/actor_cast.hpp>
#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <algorithm>
#include <utility>

namespace pessoa::sim {

namespace {

using leader_self = caf::stateful_actor<actors::leader_state, actors::leader_actor::base>;
using controller_self = caf::stateful_actor<actors::controller_state, actors::controller_actor::base>;
using broker_self = caf::stateful_actor<actors::broker_state, actors::broker_actor::base>;

// Between two looks at all partitions. A step that is due may wait for others for as long.
constexpr world_time looks_apart = 2 * second;
// A commit that was let in while there was room may take so long, once its disk no longer hangs.
constexpr world_time commit_max = 8 * second;
// `replica-lag-max`, and the time to notice it.
constexpr world_time stall_max = 14 * second;

} // namespace

const protocol::partition_leader* leader_that_ran(const process& ran) {
  const auto* partition = quick_cast<const leader_self>(ran.ran_actor());
  return partition != nullptr ? partition->state.leader() : nullptr;
}

node_checks::node_checks(world& of, node_place& node, cluster_checks& together,
                         std::function<damage(const partition_key&)> damaged)
    : world_(of), node_(node), together_(together), damaged_(std::move(damaged)),
      durable_(node.disk(), node.settings().data), snapshots_(node.disk(), node.settings().data) {
  of.after_step.push_back([this](process& ran) { look(ran); });
}

bool node_checks::all_online() const {
  if (node_.retired()) return true;
  auto* services = node_.life() != nullptr ? node_.life()->service() : nullptr;
  return services != nullptr && services->env != nullptr
         && api::judge_health(node::view_of(*services->env)).leaderless == 0;
}

void node_checks::look(process& ran) {
  if (&ran != node_.life()) return;
  if (node_.lives() != life_) {
    life_ = node_.lives();
    durable_.forget();
    overdue_.clear();
    deletions_.clear();
    failed_.clear();
    images_.clear();
  }
  if (node_.disk().is_cut()) return; // dead in a moment
  // The time of a pause does not count as overdue.
  if (world_.now() - std::exchange(last_step_, world_.now()) > looks_apart / 2) {
    overdue_.clear();
    resumed_ = world_.now();
  }
  disk_hangs_until_ = std::max(disk_hangs_until_, node_.speed().stuck_until);
  if (node_.disk().free_bytes() >= node_.settings().disk_reserve_bytes)
    short_since_.reset();
  else if (!short_since_)
    short_since_ = world_.now();
  if (auto* actor = ran.ran_actor()) {
    look_at_partition(*actor);
    look_at_metadata(*actor);
  }
  look_at_stop();
  look_at_all();
}

void node_checks::look_at_partition(const caf::abstract_actor& actor) {
  auto* partition = quick_cast<const leader_self>(&actor);
  auto* leader = partition != nullptr ? partition->state.leader() : nullptr;
  if (leader == nullptr) return;
  if (auto broken = partition->state.check_invariants())
    return world_.fail("invariants", to_string(leader->key()) + ": " + *broken);
  look_at_epoch(*leader, actor.id());
  look_at_turns(partition->state);
  look_at_disk(partition->state);
  if (auto* services = node_.life()->service(); services != nullptr && services->env != nullptr)
    if (auto why = cuts_.check(*leader, *services->env->routes->load(), resumed_))
      return world_.fail(cut_check::name, *why);
  if (partition->state.log_failed()) failed_.insert(leader->key());
  auto damaged = damaged_(leader->key());
  auto now = leader->high_watermark();
  // Of several replicas a new leader first hears what the others have.
  auto lost = leader->serves() ? losses_.look(leader->key(), now, life_) : std::nullopt;
  if (lost && damaged == damage::rot)
    return world_.fail(loss_check::name, to_string(leader->key()) + ": " + *lost);
  if (damaged != damage::none) return; // records that the disk has damaged are not checked
  if (!together_.look_at(*leader, node_)) return;
  if (together_.damaged_replicas().has(node_, leader->key())) return;
  auto why = durable_.look(leader->key(), now);
  if (why) { // a segment may have been compacted since
    durable_.forget(leader->key());
    why = durable_.look(leader->key(), now);
  }
  if (why) world_.fail(durability_check::name, to_string(leader->key()) + ": " + *why);
}

void node_checks::look_at_metadata(const caf::abstract_actor& actor) {
  if (node_.life()->fatal()) return; // it is ending because of that damage
  const protocol::metadata_image* image = nullptr;
  if (auto* controller = quick_cast<const controller_self>(&actor)) {
    image = &controller->state.image();
    if (auto broken = controller->state.check_invariants())
      return world_.fail("invariants", "the controller: " + *broken);
    together_.look_at(controller->state.raft(), controller->state.image(), node_);
    look_at_snapshots(controller->state.raft());
  } else if (auto* broker = quick_cast<const broker_self>(&actor)) {
    image = &broker->state.image();
  }
  if (image == nullptr || !is_news(*image, actor)) return;
  if (auto broken = image->check_invariants()) return world_.fail("invariants", "the metadata: " + *broken);
  if (const auto* controller = quick_cast<const controller_self>(&actor))
    if (const auto overlooked = protocol::find_overlooked_work(*image, controller->state.due()))
      return world_.fail("no_work_is_overlooked", *overlooked);
  if (quick_cast<const broker_self>(&actor) != nullptr) together_.restores().look_at(*image, node_);
  together_.look_at(*image, node_);
}

// Its log loses its beginning between two steps.
void node_checks::look_at_snapshots(const protocol::raft& raft) {
  std::pair now{raft.snapshot().end, raft.log().begin()};
  if (std::exchange(snapshot_seen_, now) == now) return;
  if (auto why = snapshots_.look()) world_.fail(snapshot_check::name, *why);
}

// An image is a fold over records: without another one it is what it was.
bool node_checks::is_news(const protocol::metadata_image& image, const caf::abstract_actor& of) {
  return std::exchange(images_[of.id()], image.last()) != image.last();
}

void node_checks::look_at_epoch(const protocol::partition_leader& leader, caf::actor_id who) {
  auto& last = epochs_[leader.key()];
  if (last.epoch == leader.epoch() && last.life == life_ && last.by == who) return;
  if (leader.epoch() <= last.epoch)
    return world_.fail("epoch_is_served_once", to_string(leader.key()) + " is led in epoch "
                                                   + std::to_string(leader.epoch().value()) + " after epoch "
                                                   + std::to_string(last.epoch.value()));
  last = {leader.epoch(), life_, who};
}

void node_checks::look_at_turns(const actors::leader_state& partition) {
  auto& leader = *partition.leader();
  auto* waits = partition.next_deletion();
  auto& seen = deletions_[leader.key()];
  if (waits == nullptr || waits != seen.deletion) {
    seen = {waits, leader.durable_end()};
  } else if (leader.durable_end() > std::exchange(seen.since, leader.durable_end()) && ++seen.commits == 2) {
    world_.fail("deletions_have_their_turn",
                to_string(leader.key())
                    + ": DeleteRecords still waits, although two commits have ended since");
  }
}

void node_checks::look_at_stop() {
  if (failed_.empty()) return;
  // A replica that is deleted, or moves away and back, leaves no failed log.
  const auto there = node_.disk().names_in(node_.settings().data + "/topics");
  std::erase_if(failed_,
                [&there](const auto& key) { return std::ranges::count(there, to_string(key)) == 0; });
  auto& stopped = node_.life()->stopped();
  if (!stopped || !stopped->ok()) return;
  for (auto& key : failed_)
    world_.fail("clean_means_closed", "a stop was clean, and the log of " + to_string(key) + " had failed");
}

void node_checks::look_at_disk(const actors::leader_state& partition) {
  auto& leader = *partition.leader();
  auto& seen = disks_[leader.key()];
  const bool same_epoch = seen.epoch == leader.epoch(), synced = leader.durable_end() > seen.durable_end;
  auto ends_log = [&leader](const auto& each) { return each.second.marker + 1 >= leader.durable_end(); };
  if (same_epoch && synced && short_since_ && std::ranges::none_of(leader.transactions().entries(), ends_log))
    look_at_reserve(leader.key());
  auto& set = leader.in_sync();
  const bool blocks_others = leader.log_end() > leader.durable_end() && !partition.log_failed()
                             && static_cast<int64_t>(set.size()) > set.needed() && !set.outstanding();
  if (!same_epoch || synced || !blocks_others) seen = {leader.epoch(), leader.durable_end(), std::nullopt};
  if (!blocks_others) return;
  if (!seen.waits_since) seen.waits_since = world_.now();
  if (world_.now() - std::max(*seen.waits_since, resumed_) > stall_max)
    world_.fail("slow_leaders_hand_over",
                to_string(leader.key()) + " waits for its leader's disk, although others could lead");
}

// The leader of `key` has just synced more, and not a marker. Those, and the internal topics, may use the reserve.
void node_checks::look_at_reserve(const partition_key& key) {
  if (!short_since_ || world_.now() - std::max(*short_since_, disk_hangs_until_) < commit_max) return;
  const auto routes = node_.life()->service()->env->routes->load();
  if (const auto* topic = routes->find(key.topic); topic != nullptr && is_internal_topic(topic->name)) return;
  world_.fail("reserve_is_kept",
              to_string(key) + " took records, although for seconds less has been free than the reserve of "
                  + std::to_string(node_.settings().disk_reserve_bytes) + " bytes");
}

std::optional<std::string> node_checks::leftover() const {
  if (node_.retired()) return std::nullopt;
  auto* services = node_.life() != nullptr ? node_.life()->service() : nullptr;
  if (services == nullptr || services->env == nullptr || !node_.ready()) return "the node is not ready";
  auto routes = services->env->routes->load();
  for (auto& name : node_.disk().names_in(node_.settings().data + "/topics")) {
    bool known = std::any_of(routes->topics.begin(), routes->topics.end(),
                             [&](auto& topic) { return name.starts_with(to_string(topic.first) + "-"); });
    if (!known && name != unknown_partition_) return name;
  }
  return std::nullopt;
}

void node_checks::add_unknown_partition() {
  const auto& data = node_.settings().data;
  if (std::ranges::count(node_.disk().names_in(data), "topics") == 0) return;
  seeded_random random{~world_.seed()};
  unknown_partition_ = to_string(partition_key{topic_id{draw_uuid(random)}, partition_id{0}});
  node_.disk().restore(data + "/topics/" + unknown_partition_, {});
}

void node_checks::check_unknown_partition() {
  const auto names = node_.disk().names_in(node_.settings().data + "/topics");
  if (!unknown_partition_.empty() && std::ranges::count(names, unknown_partition_) == 0)
    world_.fail("unknown_is_untouched", node_.name() + " has deleted a directory that no record explains");
}

void node_checks::look_at_all() {
  if (world_.now() - looked_ < looks_apart) return;
  looked_ = world_.now();
  look_for_overdue();
  look_at_offline();
}

void node_checks::look_at_offline() {
  auto* services = node_.life()->service();
  if (services == nullptr || services->env == nullptr) return;
  auto routes = services->env->routes->load();
  for (auto& [id, topic] : routes->topics)
    for (auto& partition : topic->partitions)
      if (partition.offline && partition.offline->code == ec::internal)
        return world_.fail("no_internal_error",
                           "a partition of " + topic->name + " is offline: " + partition.offline->message);
}

void node_checks::look_for_overdue() {
  std::map<partition_key, instant> overdue;
  for (auto& address : node_.life()->actors()) {
    auto actor = caf::actor_cast<caf::strong_actor_ptr>(address);
    auto* partition = actor ? dynamic_cast<const leader_self*>(actor->get()) : nullptr;
    auto* leader = partition != nullptr ? partition->state.leader() : nullptr;
    if (leader == nullptr) continue;
    auto due = leader->next_deadline();
    if (due && *due < node_.on().now()) overdue[leader->key()] = *due;
  }
  for (auto& [key, due] : overdue)
    if (auto before = overdue_.find(key); before != overdue_.end() && before->second == due)
      return world_.fail("nothing_overdue",
                         to_string(key) + " has not given an answer that was due two seconds ago");
  overdue_ = std::move(overdue);
}

} // namespace pessoa::sim
