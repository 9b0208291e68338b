// Checks inside a node after each of its steps: the invariants of the rules, and the durability of the high
// watermark.
#pragma once

#include "simulations/check/cluster_checks.hpp"
#include "simulations/check/cut_check.hpp"
#include "simulations/check/damage.hpp"
#include "simulations/check/durability.hpp"
#include "simulations/check/loss_check.hpp"
#include "simulations/check/snapshot_check.hpp"
#include "simulations/world/world.hpp"

#include <caf/abstract_actor.hpp>

#include <map>
#include <optional>
#include <set>
#include <string>

namespace pessoa::actors {
struct leader_state;
}

namespace pessoa::sim {

// The leader whose step the last one was; null after any other step.
const protocol::partition_leader* leader_that_ran(const process& ran);

class node_checks {
public:
  // Lives as long as the world runs.
  node_checks(world& of, node_place& node, cluster_checks& together,
              std::function<damage(const partition_key&)> damaged);

  // The node lives, and serves every partition that it should.
  [[nodiscard]] bool all_online() const;
  // A directory of a partition that belongs to no topic. While the node is not ready, such a directory is normal.
  [[nodiscard]] std::optional<std::string> leftover() const;
  // Creates the directory of a partition that no metadata record mentions. Requires: the node has no process.
  void add_unknown_partition();
  // Fails the run if that directory is gone.
  void check_unknown_partition();

private:
  void look(process& ran);
  void look_at_partition(const caf::abstract_actor& actor);
  // The metadata images of controller and broker.
  void look_at_metadata(const caf::abstract_actor& actor);
  void look_at_snapshots(const protocol::raft& raft);
  bool is_news(const protocol::metadata_image& image, const caf::abstract_actor& of);
  // An epoch is served by one leader, and the node's later leaders have higher ones, also after restarts.
  void look_at_epoch(const protocol::partition_leader& leader, caf::actor_id who);
  // At intervals, for all partitions: no answer is overdue for long, and none is offline because of a bug.
  void look_at_all();
  // DeleteRecords waits for the commit that runs, and for no other.
  void look_at_turns(const actors::leader_state& partition);
  // A stop is called clean only when every log was closed in order.
  void look_at_stop();
  // A leader whose disk stands still asks for a successor.
  void look_at_disk(const actors::leader_state& partition);
  // Nothing is written for long while less than the reserve is free.
  void look_at_reserve(const partition_key& key);
  void look_for_overdue();
  void look_at_offline();

  world& world_;
  node_place& node_;
  std::string unknown_partition_; // its name; empty: none
  cluster_checks& together_;
  std::function<damage(const partition_key&)> damaged_;
  durability_check durable_;
  cut_check cuts_{world_, node_};
  loss_check losses_;
  snapshot_check snapshots_;
  std::pair<offset, offset> snapshot_seen_; // the newest one, and where the log began, at the last look
  struct served {
    leader_epoch epoch = no_epoch;
    uint64_t life = 0;
    caf::actor_id by = 0;
  };
  std::map<partition_key, served> epochs_;
  struct waiting {
    const void* deletion = nullptr;
    offset since{0}; // what was on the leader's disk at the last look
    int commits = 0; // that have ended since; two may have been in flight
  };
  std::map<partition_key, waiting> deletions_;
  struct disk_progress {
    leader_epoch epoch = no_epoch;
    offset durable_end{0};
    std::optional<world_time> waits_since;
  };
  std::map<partition_key, disk_progress> disks_;
  std::set<partition_key> failed_;                 // logs, in this life
  std::map<caf::actor_id, metadata_index> images_; // how far each actor's metadata were looked at
  std::optional<world_time> short_since_;          // of room on the disk
  world_time disk_hangs_until_ = 0;                // for running jobs, also if the fault was ended earlier
  world_time looked_ = 0, last_step_ = 0, resumed_ = 0;
  std::map<partition_key, instant> overdue_; // that the last look found
  uint64_t life_ = 0;
};

} // namespace pessoa::sim
