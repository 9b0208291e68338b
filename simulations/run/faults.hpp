// The faults of a run: the steps of a timeline, or kinds that are on or off per seed and strike at drawn moments. This
// class decides when and whom; injector.hpp carries out what a timeline can say. calm() undoes all of it.
#pragma once

#include "simulations/check/damage.hpp"
#include "simulations/run/fault_kinds.hpp"
#include "simulations/run/injector.hpp"
#include "simulations/run/restores.hpp"
#include "simulations/run/scenario.hpp"
#include "simulations/world/world.hpp"

#include <functional>
#include <list>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace pessoa::sim {

// From its next start on. Requires: it is down.
void redirect_to_server(world& in, const node_place& node, bucket_server server, world_time span);

class faults {
public:
  // Hears of every file whose bytes are not, from now on, what was written.
  using damage_hook = std::function<void(const std::string& path, damage how)>;
  static constexpr const char* target_check = "steps_find_targets";

  // Schedules the timeline, or draws what will happen in [begin, end).
  faults(world& of, const scenario& what, world_time begin, world_time end, damage_hook on_damage,
         cluster_checks& checks);

  // It has just happened to that node: what is aimed at it strikes in a moment.
  void happened(moment what, const node_place& where);

  // Makes clients request changes now: in the middle of a stop, or of a full disk. May be empty.
  std::function<void()> provoke;

  // Everything is healed, and nothing more goes wrong.
  void calm();
  [[nodiscard]] const std::map<std::string, uint64_t>& counts() const { return counts_; } // that took effect
  [[nodiscard]] uint64_t total() const;
  [[nodiscard]] const std::vector<timeline_step>& applied() const { return injector_.applied(); }
  // When none took effect: a line for each kind that the scenario names, with the reason.
  [[nodiscard]] std::string why_none_struck() const;
  [[nodiscard]] bool majority_went_back() const { return restores_.majority_went_back(); }

private:
  // A fault that waits for a moment.
  struct aim {
    moment after;
    std::string kind;
    random_source& random;
    int64_t left; // strikes
    std::function<bool()> strike;
    bool drawn = false; // the next one is under way
  };

  void play(const std::vector<timeline_step>& steps);
  // A drawn fault always has its target.
  void apply(const fault& drawn) { injector_.apply(drawn).value(); }
  // For the kinds that a timeline cannot say. Returns `took_effect`.
  bool report(bool took_effect, const std::string& line);
  // The kind's own randomness, or null when it is off: leaving out one kind changes nothing of the others.
  random_source* on(const scenario& what, const std::string& kind);
  void repeat(random_source& random, const std::string& kind, int64_t times_max,
              std::function<bool()> strike);
  void strike(aim& what, node_place& where);
  void arrange_processes(const scenario& what);
  void arrange_client_pauses(random_source& random);
  void arrange_disks(const scenario& what);
  void arrange_full_disks(const scenario& what);
  void fill_disks(random_source& random, bool to_last_byte);
  void hover_at_reserve(node_place& node, random_source& random, world_time until);
  void arrange_damage(const scenario& what);
  void struck(const node_place& node, disk_operation op, disk_fault fault, const std::string& path);
  bool rot(node_place& node, random_source& random);
  void arrange_network(const scenario& what);
  bool cut_clients(random_source& random);
  void arrange_cluster(const scenario& what);
  void arrange_clocks(const scenario& what);
  void arrange_bucket(const scenario& what);
  void arrange_restores(const scenario& what);
  void came(const std::string& kind) { ++counts_[kind]; }
  // The one that is aimed at. Else in a cluster one that already is in trouble, when as many are as the scenario allows at a time.
  node_place& any_node(random_source& random);
  [[nodiscard]] bool in_trouble(const node_place& node) const;
  [[nodiscard]] bool endangers_last_copy(const std::string& kind) const;
  [[nodiscard]] bool may_strike(const node_place& node) const;
  // Two that differ, one of them the one that is aimed at. Requires: there are two.
  std::pair<node_place*, node_place*> any_two(random_source& random);

  world& world_;
  world_time begin_, end_;
  damage_hook on_damage_;
  bool calm_ = false;
  const size_t struck_max_;
  std::map<const node_place*, world_time> struck_; // until then it counts as in trouble
  std::map<std::string, seeded_random> streams_;
  std::map<std::string, uint64_t> counts_;
  std::map<std::string, fault_choice> choices_; // of the scenario, by kind
  std::list<aim> aims_;
  node_place* aimed_at_ = nullptr;             // while it is struck
  std::set<std::string> still_when_connected_; // addresses of clients
  std::set<std::string> switched_off_;         // kinds, in this seed
  injector injector_;
  restores restores_;
};

} // namespace pessoa::sim
