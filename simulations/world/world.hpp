// The world: machines with their disks, a network between them, nodes and clients that live and die on them, in one thread
// and virtual time, everything drawn from one seed. The same seed gives the same trace.
//
//   world w{seed};
//   auto& a = w.add_machine("10.0.0.1");
//   auto& n = w.add_node(a, settings);
//   n.start();
//   w.run_until(30 * second);
//
// It knows no workload and no checker: those hang on `after_step` and on the timeline.
#pragma once

#include "simulations/world/bucket.hpp"
#include "simulations/world/net.hpp"
#include "simulations/world/node_process.hpp"
#include "simulations/world/scheduling.hpp"
#include "simulations/world/story.hpp"

#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace pessoa::sim {

struct failure {
  std::string check; // the checker's name
  std::string why;
  world_time at = 0;
};

class world;

// A node's place: machine, disk and settings stay; lives come and go.
class node_place {
public:
  node_place(world& of, machine& on, node::node_settings settings, sim_disk_options disk);
  ~node_place();

  void start();          // no-op while it lives
  void stop();           // as SIGTERM; it is gone when it has stopped
  void kill(bool power); // no-op when nothing lives and the power stays
  // Starts another process on this one's directory. Returns why it refused, as it should; null if it started.
  std::optional<error> start_twice();
  // Until then a node of another cluster has the address, and this one has no life.
  void lend(world_time until);
  void take_back(); // no-op when it is not lent
  // Kills the node, and removes its data directory.
  void wipe();
  // For its next process.
  void configure(node::node_settings settings) { settings_ = std::move(settings); }
  // Power came back. No-op when it is there.
  void power_on();
  // No process starts before then.
  void hold_until(world_time when) { held_until_ = when; }
  [[nodiscard]] world_time held_until() const { return held_until_; }
  // The machine is switched off for good.
  void retire() {
    retired_ = true;
    kill(false);
  }
  [[nodiscard]] bool retired() const { return retired_; }

  // -1 until it has joined. Nodes join in any order, so the id need not match the address.
  [[nodiscard]] node_id id() const { return id_; }
  // "node 3"; by its address while it has no id.
  [[nodiscard]] std::string name() const;
  // Of the running process; null when there is none, or it has no actors yet.
  [[nodiscard]] const actors::environment* environment() const;

  [[nodiscard]] node_process* life() { return life_.get(); }
  [[nodiscard]] const node_process* life() const { return life_.get(); }
  [[nodiscard]] bool ready() const { return life_ && life_->ready(); }
  [[nodiscard]] bool powered() const { return powered_; }
  [[nodiscard]] machine& on() { return on_; }
  [[nodiscard]] const machine& on() const { return on_; }
  [[nodiscard]] sim_disk& disk() { return disk_; }
  [[nodiscard]] const sim_disk& disk() const { return disk_; }
  [[nodiscard]] const node::node_settings& settings() const { return settings_; }
  [[nodiscard]] const io_speed& speed() const { return speed_; }
  // Its lives from now on run that release.
  void install(node::node_release release) { release_ = release; }
  [[nodiscard]] int32_t feature_level() const { return release_.feature_level; }
  void set_speed(const io_speed& speed) {
    speed_ = speed;
    if (life_) life_->speed() = speed;
  }
  [[nodiscard]] uint64_t lives() const { return lives_; }
  [[nodiscard]] uint64_t power_losses() const { return power_losses_; }
  // How many lives ended because the process could not start or go on; why the last of them did.
  [[nodiscard]] uint64_t own_ends() const { return own_ends_; }
  // That the partitions of its lives have taken.
  [[nodiscard]] uint64_t batches() const { return batches_ + (life_ ? life_->batches() : 0); }
  [[nodiscard]] const std::optional<std::string>& last_end() const { return last_end_; }
  // How many operations its disk had failed in that life.
  [[nodiscard]] uint64_t last_end_troubles() const { return last_end_troubles_; }

private:
  friend class world;
  // Buries what has ended by itself; called between steps.
  void look_after();
  [[nodiscard]] node_process::options process_options();
  void collect_events();
  void end_life(bool power);
  void end_by_itself(const char* how, std::string why);

  world& world_;
  machine& on_;
  node::node_settings settings_;
  sim_disk disk_;
  io_speed speed_;
  node::node_release release_;
  std::unique_ptr<node_process> life_;
  std::unique_ptr<sim_disk> strange_disk_;
  std::unique_ptr<node_process> stranger_;
  bool powered_ = true;
  bool retired_ = false;
  node_id id_{-1};
  uint64_t events_read_ = 0; // of this process
  world_time held_until_ = 0;
  uint64_t lives_ = 0, power_losses_ = 0, own_ends_ = 0, batches_ = 0;
  uint64_t troubles_before_ = 0, last_end_troubles_ = 0; // of the disk: when the life began; in the last
  std::optional<std::string> last_end_;
};

class world {
public:
  explicit world(uint64_t seed);
  ~world();
  world(const world&) = delete;
  world& operator=(const world&) = delete;

  machine& add_machine(std::string address);
  node_place& add_node(machine& on, node::node_settings settings, sim_disk_options disk = {});
  // A process that the caller owns (a client). It must be removed before it goes.
  void add(process& client) { others_.push_back(&client); }
  void remove(process& client);

  // Until then, or until something failed.
  void run_until(world_time end);
  // Until `done`, at the latest `limit`; whether it was done.
  bool run_while_not(const std::function<bool()>& done, world_time limit);

  // The first failure counts.
  void fail(std::string check, std::string why);
  // After a fault that breaks the other promises by itself: from now on only these checkers count.
  void check_only(std::set<std::string> checks) { only_ = std::move(checks); }
  [[nodiscard]] const std::optional<failure>& failed() const { return failure_; }
  // Lines of the story.
  void say(std::string line) { story_.add(time_.now(), std::move(line), false); }
  void say_fault(std::string line) { story_.add(time_.now(), std::move(line), true); }

  // Called after each step; `ran` says whose it was.
  std::vector<std::function<void(process& ran)>> after_step;

  [[nodiscard]] uint64_t seed() const { return seed_; }
  [[nodiscard]] timeline& time() { return time_; }
  [[nodiscard]] world_time now() const { return time_.now(); }
  [[nodiscard]] random_streams& random() { return random_; }
  [[nodiscard]] trace& tracing() { return trace_; }
  [[nodiscard]] story_log& story() { return story_; }
  [[nodiscard]] sim_net& net() { return net_; }
  [[nodiscard]] sim_bucket& bucket() { return bucket_; }
  [[nodiscard]] std::list<node_place>& nodes() { return nodes_; }
  [[nodiscard]] std::list<machine>& machines() { return machines_; }
  [[nodiscard]] const std::vector<process*>& programs() const { return others_; } // that are no nodes
  [[nodiscard]] machine& any_machine(random_source& random);
  [[nodiscard]] std::vector<std::string> addresses() const;
  [[nodiscard]] uint64_t steps() const { return steps_; }
  // By the name of a process, its lives together.
  [[nodiscard]] std::map<std::string, uint64_t> steps_of() const;

private:
  friend class node_place;
  // Runs one step, or lets time pass to the next moment at which something can happen, not beyond `end`. False: it is `end`.
  bool step(world_time end);
  void count_step(const process& by);

  const uint64_t seed_;
  timeline time_;
  random_streams random_;
  trace trace_;
  story_log story_;
  scheduling scheduling_;
  std::list<machine> machines_;
  sim_net net_;
  sim_bucket bucket_{time_, trace_, seed_};
  std::list<node_place> nodes_;
  std::vector<process*> others_;
  std::vector<process::item> items_; // scratch
  std::optional<failure> failure_;
  std::set<std::string> only_; // empty: all
  uint64_t steps_ = 0;
  std::map<uint64_t, std::pair<std::string, uint64_t>> steps_of_; // by label
};

} // namespace pessoa::sim
