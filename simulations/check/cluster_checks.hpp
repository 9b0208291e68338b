// The invariants of a whole cluster. A cluster of one is a cluster.
//
// The checks of each node (node_checks.hpp) tell what they see after a step; here it is compared with what others have shown.
#pragma once

#include "protocol/metadata/metadata_image.hpp"
#include "protocol/partition/partition_leader.hpp"
#include "simulations/check/damage.hpp"
#include "simulations/check/durability.hpp"
#include "simulations/check/leader_return_check.hpp"
#include "simulations/check/leadership.hpp"
#include "simulations/check/quorum_checks.hpp"
#include "simulations/check/replica_damage.hpp"
#include "simulations/check/restore_checks.hpp"
#include "simulations/run/fault_kinds.hpp"
#include "simulations/world/world.hpp"

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace pessoa::sim {

class cluster_checks {
public:
  // `damaged` says what the disks have done to a partition. Requires: every node is there. Lives as long as the world runs.
  cluster_checks(world& of, std::function<damage(const partition_key&)> damaged);

  // Hears of what has just happened to a node. May be empty.
  std::function<void(moment what, const node_place& where)> happened;
  // Hears of a leader after each of its steps. May be empty.
  std::function<void(const protocol::partition_leader&)> saw_leader;

  // All nodes that have applied the same metadata records have the same image, in every life.
  void look_at(const protocol::metadata_image& image, const node_place& of);
  // After a step of the node's controller.
  void look_at(const protocol::raft& raft, const protocol::metadata_image& image, const node_place& of) {
    quorum_.look_at(raft, image, of);
  }
  // An epoch has one leader, and it has all that earlier epochs have committed. Requires: the disks have not lied about the
  // partition. True: its high watermark is higher than any that was shown before.
  bool look_at(const protocol::partition_leader& leader, const node_place& of);

  // Requires: no operator asks for elections.
  void check_leader_returns() { returns_.emplace(world_); }

  [[nodiscard]] restore_checks& restores() { return restores_; }
  [[nodiscard]] replica_damage& damaged_replicas() { return damaged_replicas_; }

  // Whether the newest metadata that any node has applied has the topic.
  [[nodiscard]] bool has_topic(const topic_id& id) const { return topics_.contains(id); }
  // The highest high watermark of the partition that was shown to a client.
  [[nodiscard]] offset shown(const partition_key& key) const;
  // The highest epoch in which a node has led the partition "TOPICID-INDEX"; no_epoch if none has.
  [[nodiscard]] leadership newest_leader(const std::string& key) const;
  // Whether any other replica could tell, of each partition, that this node's disk lacks committed records: it is eligible, or has
  // saved a high watermark beyond the node's log. Requires: all nodes are down.
  [[nodiscard]] bool others_can_refute(const node_place& node) const;
  // Why the cluster is not whole: a node is missing, a partition has no leader, a replica is not in sync. nullopt: it is.
  [[nodiscard]] std::optional<std::string> trouble() const;

  // Where two copies of what is committed differ; nullopt: nowhere. Requires: no trouble().
  [[nodiscard]] std::optional<std::string> difference() const;

private:
  struct epoch {
    const node_place* by = nullptr;
    offset begin{0}, high_watermark{0};
  };
  struct partition {
    std::map<leader_epoch, epoch> epochs; // the newest ones
    offset committed_before{0};           // by all that are not among them
    offset shown{0};
    std::vector<node_id> in_sync;  // as the newest committed record says
    std::vector<node_id> eligible; // likewise, without the suspects
    bool proposed = false;         // its leader waits for an answer of the controller
    std::vector<node_id> replicas;
    leader_epoch replicas_since = no_epoch; // the epoch in which they were seen
    int32_t partition_epoch = -1;
    // When it last had no leader: whether an eligible replica was stale, and the other eligible ones.
    bool had_stale = false;
    std::vector<node_id> not_stale;
    bool was_compared = false; // no member of its in-sync set had stayed up
    bool looks_lost = false;   // see look_at_empty_log()
  };

  bool compare(const partition_key& key, const partition& all, leader_epoch number, const epoch& one);
  // Committed records are on the disk of each replica that an election could choose.
  void look_at_copies(const partition_key& key, const partition& of);
  void look_at_compaction(const partition_key& key, const partition& all, const node_place& on);
  void learn(const protocol::metadata_image& image);
  void look_at_move(const partition_key& key, partition& known, const protocol::partition_state& now);
  void look_at_empty_log(const partition_key& key, partition& known, const protocol::metadata_image& image);
  void tell(moment what, const node_place& where) const {
    if (happened) happened(what, where);
  }
  [[nodiscard]] std::optional<std::string> trouble(const node_place& node) const;

  world& world_;
  std::function<damage(const partition_key&)> damaged_;
  std::map<partition_key, partition> partitions_;
  std::map<std::string, leadership> newest_leaders_;
  std::map<metadata_index, uint64_t> images_; // digests
  // Topics of which each replica takes old records away at its own times. True: also by age, whatever their keys.
  std::map<topic_id, bool> compacted_;
  metadata_index newest_{-1};
  std::set<topic_id> topics_;
  std::map<node_id, const node_place*> places_;
  std::map<const node_place*, durability_check> disks_;
  quorum_checks quorum_;
  restore_checks restores_;
  replica_damage damaged_replicas_;
  std::optional<leader_return_check> returns_;
};

} // namespace pessoa::sim
