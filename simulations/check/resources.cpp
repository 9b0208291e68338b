#include "simulations/check/resources.hpp"

#include "actors/controller/controller_state.hpp"
#include "actors/routing.hpp"
#include "node/settings/node_size.hpp"
#include "schema/internal_topics.hpp"
#include "simulations/world/quick_cast.hpp"

#include <caf/local_actor.hpp>

#include <algorithm>
#include <string_view>

namespace pessoa::sim {

namespace {

// Far above what honest clients cause, far below what would hurt: these are alarms for what grows without an end.
constexpr size_t messages_max = 5000; // for one actor
constexpr size_t timers_max = 1000;
// Beside those of logs: lock, journal files, the metadata log's, snapshots and indexes while they are written.
constexpr size_t other_files_max = 24;
constexpr size_t files_per_log_max = 16;

size_t partitions_on(const sim_disk& disk, const std::string& data) {
  return disk.names_in(data + "/topics").size();
}

// Each path once, with how often it is open.
std::string named(const std::multiset<std::string>& files) {
  std::string text;
  for (auto at = files.begin(); at != files.end(); at = files.upper_bound(*at)) {
    auto times = files.count(*at);
    text += (text.empty() ? "" : ", ") + *at + (times > 1 ? " (" + std::to_string(times) + " times)" : "");
  }
  return text;
}

} // namespace

resources::resources(world& of, node_place& node) : world_(of), node_(node) {
  of.time().after(second, [this] { look(); });
  of.after_step.push_back([this](process& ran) { count(ran); });
}

size_t resources::replicas() const { return partitions_on(node_.disk(), node_.settings().data); }

void resources::look() {
  world_.time().after(second, [this] { look(); });
  auto* life = node_.life();
  if (life == nullptr) return;
  if (auto waiting = life->longest_mailbox(); waiting > messages_max)
    return world_.fail(bounded, std::to_string(waiting) + " messages wait for one actor");
  if (life->timers() > timers_max)
    return world_.fail(bounded, std::to_string(life->timers()) + " timers are set");
  auto files_max =
      other_files_max + files_per_log_max * replicas() + node::size_of(node_.settings(), {}).read_threads;
  if (auto& files = node_.disk().open_files(); files.size() > files_max)
    world_.fail(bounded, std::to_string(files.size()) + " files are open, with " + std::to_string(replicas())
                             + " logs: " + named(files));
}

void resources::count(const process& ran) {
  if (&ran != node_.life()) return;
  if (world_.nodes().size() > 1) {
    auto* actor = quick_cast<const caf::local_actor>(ran.ran_actor());
    if (actor == nullptr || std::string_view{actor->name()} == actors::controller_state::name) return;
  }
  ++steps_;
}

void resources::watch_rest(world& of, const std::vector<std::unique_ptr<resources>>& nodes,
                           world_time open_max) {
  int64_t upkeep = 0;
  for (auto& one : nodes)
    upkeep = std::max(upkeep, one->node_.settings().upkeep_interval.count());
  for (auto& one : nodes)
    if (one->node_.settings().scrub_interval < std::chrono::minutes{1}) return; // it never rests
  // A node that looks after itself once a day would have to be watched for days; and several keep each other busy with signs
  // of life, so that a share of the seeds has to do.
  if (upkeep > 60 * second || (nodes.size() > 1 && of.seed() % 4 != 0)) return;
  // The last markers make more rounds of compaction due.
  if (open_max > 0) of.run_until(of.now() + open_max + 4 * upkeep);
  auto span = 10 * second + 2 * upkeep;
  auto scrubbed = [&] {
    uint64_t bytes = 0;
    for (auto& one : nodes)
      if (one->node_.ready()) bytes += one->node_.life()->service()->env->counters->verified_bytes.load();
    return bytes;
  };
  auto leaderships = [&] {
    uint64_t begun = 0;
    for (auto& one : nodes)
      if (one->node_.ready()) begun += one->node_.life()->service()->env->counters->leaderships.load();
    return begun;
  };
  // A node that has returned may take its leaderships back only now. The rest begins after that.
  for (int attempt = 0; attempt < 2; ++attempt) {
    const auto leaderships_before = leaderships();
    of.run_until(of.now() + 20 * second + 3 * upkeep);
    for (auto& one : nodes)
      one->steps_ = 0;
    const auto scrubbed_before = scrubbed();
    of.run_until(of.now() + span);
    if (scrubbed() != scrubbed_before) return; // the scrub is work
    if (leaderships() == leaderships_before) break;
  }
  for (auto& one : nodes)
    if (!of.failed() && one->node_.ready()) one->judge_rest(span);
}

void resources::judge_rest(world_time span) {
  // One round of upkeep: a message to each replica and its partition, a job that begins and ends, its answer.
  auto rounds = static_cast<uint64_t>(span / node_.settings().upkeep_interval.count()) + 1;
  auto allowed = 50 + rounds * (10 + 10 * replicas());
  // Followers ask anew when nothing was to be said for ten seconds.
  if (world_.nodes().size() > 1)
    allowed += (static_cast<uint64_t>(span / (10 * second)) + 1) * 8 * replicas();
  else // only a lone node's controller is counted, which looks for due work once a second
    allowed += static_cast<uint64_t>(span / second);
  if (steps_ > allowed)
    return world_.fail(rest, "node " + node_.on().address() + " took " + std::to_string(steps_) + " steps in "
                                 + std::to_string(span / second)
                                 + " seconds without clients, upkeep explains " + std::to_string(allowed));
  auto files = node_.disk().open_files();
  const auto logs = node_.settings().data + "/topics/";
  std::erase_if(files, [&](auto& path) { return !path.starts_with(logs); });
  // The groups' offsets are read once in each bucket interval, which may be too short to close their logs. And a compacted
  // partition asks their coordinators every few upkeeps, for as long as a reader holds it up.
  const auto routes = node_.environment()->routes->load();
  bool reads_offsets = !node_.settings().bucket.empty();
  for (const auto& [id, topic] : routes->topics)
    reads_offsets = reads_offsets || topic->config.compacts();
  if (const auto* offsets = routes->find(offsets_topic); offsets != nullptr && reads_offsets)
    std::erase_if(files, [&](auto& path) { return path.starts_with(logs + to_string(offsets->id)); });
  if (!files.empty()) world_.fail(rest, "a node without clients holds files of logs open: " + named(files));
}

} // namespace pessoa::sim
