// Faults that take data from a disk: older copies of directories, removed folders, damaged logs, a node that comes back empty.
//
// They strike one after the other, each when the cluster is whole, so that only those that strike a majority may lose records.
#pragma once

#include "simulations/check/cluster_checks.hpp"
#include "simulations/run/injector.hpp"

#include <functional>
#include <string>
#include <vector>

namespace pessoa::sim {

class restores {
public:
  static constexpr const char* kinds[] = {"directory_goes_back", "majority_goes_back", "folder_removed",
                                          "metadata_damage",     "table_damage",       "replica_damage",
                                          "node_replaced",       "journal_removed"};

  // `struck` hears of each fault that took effect.
  restores(world& of, injector& applies, cluster_checks& checks,
           std::function<void(const std::string& kind)> struck)
      : world_(of), injector_(applies), checks_(checks), struck_(std::move(struck)) {}

  // Requires: at least three nodes, or one for journal_removed.
  void add(const std::string& kind, random_source& random, int64_t times);
  // They may keep the node with the newest metadata out of the first election.
  void expect_other_faults() { has_other_faults_ = true; }
  // Faults that have not ended their nodes yet are given up.
  void calm() { calm_ = true; }
  // Records may be lost, and nodes may end: the run cannot be judged as usual.
  [[nodiscard]] bool majority_went_back() const { return majority_went_back_; }
  // A fault that takes a copy is under way, or has struck and the cluster is not whole.
  [[nodiscard]] bool copy_is_missing() const {
    return taking_copy_ || (took_copy_ && (checks_.trouble() || checks_.damaged_replicas().unrepaired()));
  }

private:
  using step = std::function<void()>;
  using nodes = std::vector<node_place*>;
  struct planned {
    std::string kind;
    random_source* random;
  };

  void begin_next();
  void directory_goes_back();
  void roll_back_before_late_start();
  void majority_goes_back();
  void remove_folder();
  void remove_journal();
  void remove_only_journal();
  void take_journal(node_place& node);
  void damage_metadata();
  void damage_tables();
  void damage_replica();
  void replace_node();
  void remove_old_id(node_place& successor, node_id old);

  // After a pause of some seconds, as soon as the cluster is whole.
  void when_whole(const step& then);
  // Kills or stops the nodes, and keeps them down. `then` runs when all have ended.
  void end(const nodes& which, bool in_order, const step& then);
  void end_process(node_place& node, bool in_order);
  void await_end(const nodes& which, const step& then);
  // `restarted`: the node is killed for the copy, which is then of an earlier start.
  void back_up(node_place& node, bool restarted);
  // A simulated disk has no inodes, so this is like a snapshot that is rolled back in place.
  void restore(const nodes& which, bool detectable = false);
  // An operator runs 'pessoa cluster stop-waiting' every second.
  void end_waits(world_time until);
  // Lets all nodes start, `late` only after `delay`.
  void finish(node_place* late = nullptr, world_time delay = 0);
  [[nodiscard]] random_source& random() const { return *current_.random; }
  [[nodiscard]] bool coin() const { return random().below(2) == 0; }

  world& world_;
  injector& injector_;
  cluster_checks& checks_;
  std::function<void(const std::string& kind)> struck_;
  std::vector<planned> planned_;
  planned current_{};
  nodes all_; // in the order drawn for the current fault
  std::map<node_place*, sim_disk::backup> backups_;
  bool taking_copy_ = false, took_copy_ = false;
  bool has_other_faults_ = false, calm_ = false, majority_went_back_ = false;
};

} // namespace pessoa::sim
