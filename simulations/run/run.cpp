#include "simulations/run/run.hpp"

#include "schema/probes.hpp"
#include "simulations/check/bucket_checks.hpp"
#include "simulations/check/client_checks.hpp"
#include "simulations/check/cluster_checks.hpp"
#include "simulations/check/expectations.hpp"
#include "simulations/check/full_disk_check.hpp"
#include "simulations/check/load_check.hpp"
#include "simulations/check/node_checks.hpp"
#include "simulations/check/progress.hpp"
#include "simulations/check/recreation_check.hpp"
#include "simulations/check/reserve_check.hpp"
#include "simulations/check/resources.hpp"
#include "simulations/check/site_checks.hpp"
#include "simulations/check/survival.hpp"
#include "simulations/run/clients.hpp"
#include "simulations/run/faults.hpp"
#include "simulations/run/features.hpp"
#include "simulations/run/forming_run.hpp"
#include "simulations/run/knobs.hpp"
#include "simulations/run/loss_run.hpp"
#include "simulations/run/mixed.hpp"
#include "simulations/run/operator_actions.hpp"
#include "simulations/run/restore_run.hpp"
#include "simulations/run/worker_loss_run.hpp"
#include "simulations/storage/storage_run.hpp"
#include "simulations/workload/worker_hosts.hpp"

#include <algorithm>
#include <memory>
#include <set>
#include <vector>

namespace pessoa::sim {

const char* to_string(verdict v) {
  switch (v) {
  case verdict::ok:
    return "ok";
  case verdict::failed:
    return "failed";
  case verdict::idle:
    break;
  }
  return "idle";
}

namespace {

// Once all is well, every pending request must end within this time.
constexpr world_time calm_max = 150 * second;
// Nodes that have all started know each other, and what they host is in sync again.
constexpr world_time whole_max = 60 * second;
// After a power loss the logs of those that had everything are compared. Where too few of them are left, the controller waits ten
// minutes for the others, from the moment at which it has heard of the partition.
constexpr world_time whole_again_max = 13 * 60 * second;

class run {
public:
  run(const scenario& what, uint64_t seed)
      : what_(what), knobs_(what, seed), world_(seed), history_(world_), progress_(world_),
        clients_(world_, history_, what, knobs_) {}

  outcome go();

private:
  void set_up();
  void add_nodes();
  // Every node is there, and every replica in sync.
  void become_whole(const char* check, const std::string& when);
  void keep_alive(node_place& node);
  void begin_life(node_place& node);
  void upgrade_later();
  void work();
  void come_to_rest();
  void await_clients(const std::function<std::optional<std::string>()>& stalled);
  bool await_elections(); // whether it had to wait
  void await_repairs();
  world_time busy_after_clients();
  void rest();
  void restart_what_failed();
  void crash_at_the_end();
  void read_everything();
  void settle_after_restore();
  void damaged(const std::string& path, damage how);
  [[nodiscard]] std::set<std::string> features(const outcome& of) const;
  outcome summarize();

  const scenario& what_;
  knobs knobs_;
  world world_;
  history history_;
  progress_check progress_;
  std::unique_ptr<cluster_checks> together_;
  std::vector<std::unique_ptr<node_checks>> checks_;
  std::vector<std::unique_ptr<resources>> resources_;
  std::vector<std::unique_ptr<survival>> survivals_;
  std::map<const node_place*, full_disk_check> full_disk_checks_;
  std::optional<reserve_check> reserve_;
  std::optional<bucket_checks> bucket_;
  std::optional<load_check> load_;
  recreation_check recreation_{world_};
  operations_watch operations_{world_};
  std::set<std::string> workloads_; // that took effect
  std::unique_ptr<faults> faults_;
  std::optional<operator_actions> operator_;
  clients clients_; // after all that they may touch
  std::set<const node_place*> restarting_;
  double load_seconds_ = 0;
  world_time load_began_ = 0;
  std::optional<world_time> election_wait_began_;
};

// -- peace ---

// Supervises the processes: a node that is down starts again after a while.
void run::keep_alive(node_place& node) {
  if (node.life() == nullptr && node.powered() && restarting_.insert(&node).second)
    world_.time().after(between(world_.random().faults, 5, 1500) * millisecond, [this, &node] {
      restarting_.erase(&node);
      node.start();
    });
  world_.time().after(20 * millisecond, [this, &node] { keep_alive(node); });
}

// The first begins the cluster, the others join it.
void run::add_nodes() {
  for (int32_t i = 1; i <= what_.nodes; ++i) {
    auto& machine = world_.add_machine("10.0.0." + std::to_string(i));
    auto settings = knobs_.of_node(machine.address(), i == 1 ? "" : "10.0.0.1", world_.nodes().size());
    world_.add_node(machine, std::move(settings), sim_disk_options::draw(world_.random().disk));
  }
  world_.net().set_sites(what_.sites, world_.addresses());
  // Acknowledged from memory, a record is on no disk yet. The answers to clients must still be true.
  const bool synced_later = what_.topic.count("flush.messages") > 0;
  auto damage_of = [this, synced_later](const partition_key& key) {
    if (synced_later) return damage::writing;
    return history_.any_damaged() ? history_.damage_of(to_string(key)) : damage::none;
  };
  together_ = std::make_unique<cluster_checks>(world_, damage_of);
  if (what_.operators == 0) together_->check_leader_returns();
  if (what_.expect.recovery_within) reserve_.emplace(world_, *together_);
  if (what_.has_bucket())
    bucket_.emplace(
        world_, [this](const topic_id& id) { return together_->has_topic(id); },
        [this](const partition_key& key) { return history_.is_damaged(to_string(key)); });
  for (auto& node : world_.nodes()) {
    checks_.push_back(std::make_unique<node_checks>(world_, node, *together_, damage_of));
    resources_.push_back(std::make_unique<resources>(world_, node));
    survivals_.push_back(std::make_unique<survival>(world_, node));
    if (what_.expect.recovery_within) full_disk_checks_.try_emplace(&node, world_, node);
  }
  history_.leaders([this](const std::string& key) { return together_->newest_leader(key); });
  if (!synced_later) history_.high_watermarks([this](auto& key) { return together_->shown(key); });
}

void run::begin_life(node_place& node) {
  node.start();
  keep_alive(node);
}

void run::set_up() {
  check_clients(world_);
  add_nodes();
  auto first = what_.nodes - what_.joining;
  auto older = what_.older;
  for (auto& node : world_.nodes())
    if (older-- > 0) node.install({oldest_feature_level, peer::version_min});
  for (auto& node : world_.nodes())
    if (first-- > 0) begin_life(node);
  if (what_.nodes > 1 && what_.joining == 0) become_whole("peace_is_served", "after the nodes were started");
  clients_.create_topics();
  if (!world_.run_while_not([this] { return clients_.created(); }, world_.now() + 20 * second))
    world_.fail("peace_is_served", "the topics could not be created within 20 seconds");
}

void run::become_whole(const char* check, const std::string& when) {
  std::optional<std::string> trouble;
  auto whole = [&] { return !(trouble = together_->trouble()); };
  auto lost_power = [](auto& node) { return node.power_losses() > 0; };
  bool compares = std::any_of(world_.nodes().begin(), world_.nodes().end(), lost_power);
  auto limit = compares ? whole_again_max : whole_max;
  if (world_.run_while_not(whole, world_.now() + limit) || world_.failed()) return;
  world_.fail(check, std::to_string(limit / second) + " seconds " + when
                         + " the cluster is not whole: " + trouble.value_or(""));
}

// -- work and faults ---

// As a rolling upgrade: one node after the other is stopped, and comes back with the newest release.
void run::upgrade_later() {
  auto apart = what_.seconds * second * 3 / 4 / (what_.older + 1);
  auto when = world_.now();
  auto older = what_.older;
  for (auto& node : world_.nodes()) {
    if (older-- <= 0) return;
    world_.time().at(when += apart, [this, &node] {
      world_.say(node.name() + " is stopped for its upgrade");
      node.install({newest_feature_level});
      node.stop();
    });
  }
}

void run::work() {
  load_began_ = world_.now();
  if (what_.hot_topics + what_.swinging_topics > 0) load_.emplace(world_, what_, history_);
  clients_.work();
  upgrade_later();
  auto span = what_.seconds * second;
  auto calm_begins = world_.now() + what_.calm_begins();
  auto first = what_.nodes - what_.joining;
  for (auto& node : world_.nodes())
    if (first-- <= 0)
      world_.time().after(between(world_.random().faults, 0, span / 2), [this, &node] { begin_life(node); });
  faults_ = std::make_unique<faults>(
      world_, what_, world_.now(), calm_begins,
      [this](const std::string& path, damage how) { damaged(path, how); }, *together_);
  faults_->provoke = [this] { clients_.change_names(); };
  together_->happened = [this](moment what, const node_place& where) { faults_->happened(what, where); };
  if (what_.operators > 0 || what_.leaving > 0) operator_.emplace(world_, what_).begin(calm_begins);
  const bool undisturbed =
      !what_.wants_faults() && what_.operators + what_.leaving + what_.joining + what_.older == 0;
  if (undisturbed && !what_.sites.racks.empty()) site_checks::watch_calm(world_, calm_begins);
  world_.run_until(calm_begins);
}

void run::damaged(const std::string& path, damage how) {
  auto topics = world_.nodes().front().settings().data + "/topics/"; // all nodes have the same paths
  if (path.starts_with(topics))
    history_.damaged(path.substr(topics.size(), path.find('/', topics.size()) - topics.size()), how);
  else
    history_.all_damaged();
}

// -- calm ---

void run::come_to_rest() {
  if (what_.wants_faults()) world_.say_fault("calm: all faults are over");
  faults_->calm();
  // A worker with a changed statement cannot record it on a full disk, so its predecessor's transaction ends only by its timeout.
  // The statement may also change while the check runs.
  const auto limit = [this] {
    return *what_.expect.recovery_within
           + (clients_.has_changed_statement() ? worker_hosts::transaction_timeout : 0);
  };
  if (reserve_ && faults_->counts().contains("below_reserve")) reserve_->run(limit);
  load_seconds_ = static_cast<double>(what_.seconds);
  history_.calm([this] {
    return std::all_of(checks_.begin(), checks_.end(), [](auto& c) { return c->all_online(); });
  });
  clients_.calm();
  for (auto& [node, check] : full_disk_checks_)
    check.calm();
  if (what_.nodes > 1 || what_.expect.recovery_within) restart_what_failed();
  const site_checks::pipeline_watch pipelines{world_};
  world_.run_until(load_began_ + what_.seconds * second);
  pipelines.judge();
  await_elections();
  await_clients([this] { return clients_.stalled(); });
  clients_.stop();
  if (!world_.run_while_not([this] { return !clients_.open(); }, world_.now() + calm_max) && !world_.failed())
    return world_.fail("calm_ends_all", clients_.open().value_or(""));
  if (history_.pending() != 0 && !world_.failed())
    world_.fail("calm_ends_all", std::to_string(history_.pending()) + " records were never answered");
  history_.writers_finished();
  if (what_.expect.recovery_within) clients_.catch_up();
  await_clients([this] { return clients_.behind(); });
}

// Transactors, group members and workers are not asked: they finish only when they have made progress (calm_ends_all).
void run::await_clients(const std::function<std::optional<std::string>()>& stalled) {
  const auto limit = what_.expect.recovery_within;
  if (!limit || world_.failed()) return;
  const auto recovers = [&] {
    return world_.run_while_not([&] { return !stalled(); }, world_.now() + *limit);
  };
  // Nodes that were still starting when the load ended may only now be waiting for a retired one.
  if (recovers() || (await_elections() && recovers()) || world_.failed()) return;
  world_.fail("clients_recover", format_span(*limit) + " after the faults, " + stalled().value_or(""));
}

// After a full stop, an election waits for an eligible replica, also if that was switched off for good. An operator ends that.
bool run::await_elections() {
  std::vector<node_id> gone;
  for (const auto& node : world_.nodes())
    if (node.retired()) gone.push_back(node.id());
  const auto end_waits = [&](node_place& node) {
    if (!node.ready() || node.retired()) return false;
    const auto routes = node.environment()->routes->load();
    bool waits = false;
    for (const auto& [id, topic] : routes->topics)
      for (int32_t index = 0; index < std::ssize(topic->partitions); ++index) {
        const auto& partition = topic->partitions[static_cast<size_t>(index)];
        if (partition.leader != node_id{-1}
            || std::ranges::find_first_of(partition.eligible, gone) == partition.eligible.end())
          continue;
        waits = true;
        if (takes_requests(node))
          send_to_controller(node, elect_leader_request{.topic = topic->name,
                                                        .partition = partition_id{index},
                                                        .ends_wait = true});
      }
    return waits;
  };
  const auto began = world_.now();
  const auto deadline = election_wait_began_.value_or(began) + whole_again_max;
  while (world_.now() < deadline && !world_.failed() && std::ranges::any_of(world_.nodes(), end_waits)) {
    if (!election_wait_began_) election_wait_began_ = began;
    history_.allow_timeouts_so_far();
    world_.run_until(world_.now() + second);
  }
  return world_.now() > began;
}

// Damage that nobody reads is found by the scrub.
void run::await_repairs() {
  auto is_frequent = [](auto& node) { return node.settings().scrub_interval <= std::chrono::seconds{10}; };
  if (!std::all_of(world_.nodes().begin(), world_.nodes().end(), is_frequent)) return;
  const auto& damaged = together_->damaged_replicas();
  const auto deadline = world_.now() + calm_max;
  while (damaged.unrepaired() && world_.now() < deadline && !world_.failed())
    world_.run_until(world_.now() + second);
  if (auto where = damaged.unrepaired(); where && !world_.failed()) world_.fail(replica_damage::name, *where);
}

// A node does not use a failed log before its next start. An operator would see it in the cluster's health, and restart the node.
void run::restart_what_failed() {
  for (auto& node : world_.nodes()) {
    auto* services = node.life() != nullptr ? node.life()->service() : nullptr;
    if (services == nullptr || services->env == nullptr) continue;
    if (services->env->counters->replicas_offline.load() == 0) continue;
    if (auto check = full_disk_checks_.find(&node);
        check != full_disk_checks_.end() && !check->second.had_io_error())
      continue;
    world_.say(node.name() + " is told to stop, because a replica is offline");
    node.stop();
  }
  world_.time().after(second, [this] {
    if (!world_.failed()) restart_what_failed();
  });
}

// The time for which nodes still have work when all clients have gone.
world_time run::busy_after_clients() {
  // A queue's dispatcher wakes each second for five minutes. The allowance for frequent upkeep covers that.
  constexpr world_time dispatcher_life = 330 * second;
  const auto is_sleepy = [](const node_place& node) {
    return node.settings().upkeep_interval > std::chrono::seconds{1};
  };
  if (what_.queue_workers + what_.timed_workers + what_.slow_readers > 0
      && std::ranges::any_of(world_.nodes(), is_sleepy))
    return dispatcher_life;
  const bool has_transactions =
      what_.has_transactions()
      || what_.stream_workers + what_.table_workers + what_.connect_workers + what_.view_workers > 0;
  return has_transactions ? transaction_clients::open_max : 0;
}

void run::rest() {
  clients_.end();
  await_repairs();
  if (operator_) operator_->check_settled();
  if (what_.nodes > 1 && !world_.failed()) become_whole("the_cluster_heals", "after the work was over");
  if (!what_.sites.racks.empty()) {
    site_checks::await_leaders(world_);
    site_checks::watch_calm(world_, world_.now() + 5 * second);
  }
  if (bucket_ && !world_.failed()) bucket_->await_rest();
  const bool retries_uploads = bucket_ && history_.any_damaged(); // of records that cannot be read
  if (!world_.failed() && !retries_uploads) resources::watch_rest(world_, resources_, busy_after_clients());
  if (!world_.failed() && what_.backups > 0) backup_client::await_end_of_holds(world_);
  // Only what was acknowledged in the last moment may be on no disk (flush.ms).
  if (!world_.failed() && what_.topic.count("flush.messages") > 0) world_.run_until(world_.now() + second);
}

// One node, or all at once.
void run::crash_at_the_end() {
  auto& random = world_.random().faults;
  bool power = random.below(2) == 0;
  bool all = what_.nodes > 1 && random.below(2) == 0;
  auto one = random.below(world_.nodes().size());
  auto checks = checks_.begin();
  for (auto& node : world_.nodes()) {
    auto& its_checks = **checks++;
    if (one-- != 0 && !all) continue;
    world_.say_fault(node.name() + (power ? " loses power" : " is killed") + " before the last read");
    node.kill(power);
    its_checks.add_unknown_partition();
    node.power_on();
  }
}

void run::read_everything() {
  if (what_.final_crash) crash_at_the_end();
  clients_.begin_last_look();
  // A reader that wants many bytes at once (fetch.min.bytes) waits near the end of each partition, as long as a fetch may wait, and
  // once for each small segment there.
  auto partitions =
      static_cast<world_time>(what_.topics + (what_.has_transactions() ? 3 : 0)) * what_.partitions;
  auto read_max = calm_max + partitions * 30 * second;
  if (!world_.run_while_not([this] { return !clients_.unread(); }, world_.now() + read_max))
    world_.fail("calm_is_served",
                "what is there could not be read to its end: " + clients_.unread().value_or(""));
  for (auto& one : checks_) {
    auto gone = [&one] { return !one->leftover(); };
    if (!history_.any_damaged() && !world_.run_while_not(gone, world_.now() + calm_max))
      world_.fail("deleted_is_gone",
                  "a directory is left of a topic that is not there: " + one->leftover().value_or(""));
    one->check_unknown_partition();
  }
  for (auto& node : world_.nodes())
    if (node.disk().counters().after_death > 0)
      world_.fail("no_io_after_death", std::to_string(node.disk().counters().after_death)
                                           + " operations reached the disk from a process that was dead");
  if (what_.nodes == 1 || world_.failed()) return;
  become_whole("the_cluster_heals", "after the last crash");
  if (auto where = together_->difference()) world_.fail("copies_are_equal", *where);
}

// Clients may never finish, and a node may never join again.
void run::settle_after_restore() {
  faults_->calm();
  load_seconds_ = static_cast<double>(what_.seconds);
  clients_.stop();
  world_.run_until(world_.now() + 45 * second);
}

outcome run::go() {
  set_up();
  if (!world_.failed()) work();
  if (!world_.failed() && faults_->majority_went_back()) {
    settle_after_restore();
  } else {
    if (!world_.failed()) come_to_rest();
    workloads_ = clients_.features();
    if (!world_.failed()) rest();
    if (!world_.failed()) read_everything();
    if (bucket_ && !world_.failed()) bucket_->await_rest();
  }
  if (!world_.failed()) together_->restores().judge();
  if (!world_.failed()) check_expectations(world_, what_.expect, history_, load_began_);
  return summarize();
}

std::set<std::string> run::features(const outcome& of) const {
  auto out = workloads_;
  out.insert(operations_.seen().begin(), operations_.seen().end());
  for (const auto& [kind, count] : of.faults)
    out.insert(kind);
  if (of.probes.contains("segments_compacted")) out.insert("compaction");
  if (of.probes.contains("segment_removed_by_retention")) out.insert("retention");
  if (of.probes.contains("follower_served_read")) out.insert("follower_reads");
  if (what_.sites.round_trip > 0) out.insert("round_trip");
  if (bucket_ && bucket_->saw_eviction()) out.insert("eviction");
  return out;
}

outcome run::summarize() {
  auto out = outcome_of(world_, what_.name);
  out.load_seconds = load_seconds_;
  for (auto& node : world_.nodes()) {
    out.batches += node.batches();
    out.addresses[node.name()] = node.on().address();
  }
  out.acknowledged = history_.acknowledged_count() + clients_.committed_records();
  out.unknown = history_.unknown_count();
  out.refused = history_.failed_count();
  out.read = history_.read_count();
  out.doubled = history_.doubled_count();
  out.errors = history_.error_count();
  out.longest_pause = history_.longest_pause();
  out.load_began = load_began_;
  if (faults_) {
    out.faults = faults_->counts();
    out.applied = faults_->applied();
    out.all_read_back = !history_.any_damaged() && !faults_->majority_went_back();
  }
  if (what_.hostile > 0) out.faults["hostile"] = static_cast<uint64_t>(what_.hostile);
  out.features = features(out);
  out.settings = knobs_.drawn();
  if (world_.failed()) return out;
  if (out.acknowledged < what_.expect.acknowledged_min.value_or(acknowledged_min)) {
    out.verdict = verdict::idle;
    out.reason = "only " + std::to_string(out.acknowledged) + " records were acknowledged";
  } else if (out.faults.empty() && what_.wants_faults()) {
    out.verdict = verdict::idle;
    out.reason = "no fault took effect";
    out.why = faults_->why_none_struck();
  }
  return out;
}

} // namespace

outcome outcome_of(world& ended, const std::string& scenario_name) {
  outcome out;
  out.scenario = scenario_name;
  out.seed = ended.seed();
  out.trace = ended.tracing().value();
  out.virtual_seconds = static_cast<double>(ended.now()) / second;
  out.steps = ended.steps();
  out.steps_of = ended.steps_of();
  if (const auto& failed = ended.failed()) {
    out.verdict = verdict::failed;
    out.reason = failed->check;
    out.why = failed->why;
  }
  for (const auto& [name, count] : passed_probes())
    out.probes[std::string{name}] = count;
  out.story = ended.story().lines();
  return out;
}

outcome run_seed(const scenario& given, uint64_t seed) {
  const auto what = concrete_scenario(given, seed);
  passed_probes().clear();
  if (what.directories > 0) return run_directories(what, seed);
  if (what.founders > 0) return run_forming(what, seed);
  if (what.loss == loss_kind::all_disks) return run_restore(what, seed);
  if (what.loss && strikes_workers(*what.loss)) return run_worker_loss(what, seed);
  if (what.loss) return run_loss(what, seed);
  run one{what, seed};
  return one.go();
}

} // namespace pessoa::sim
