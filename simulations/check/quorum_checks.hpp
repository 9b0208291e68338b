// Checks the nodes that lead the metadata log, or want to: one leads at a time, as long as a majority hears it, and it fences
// silent nodes in time.
//
// The checks of each node (node_checks.hpp) tell after a step of its controller; here it is compared with what others have shown.
#pragma once

#include "protocol/metadata/metadata_image.hpp"
#include "protocol/raft/raft.hpp"
#include "simulations/run/fault_kinds.hpp"
#include "simulations/world/world.hpp"

#include <functional>
#include <map>
#include <optional>
#include <utility>

namespace pessoa::sim {

class quorum_checks {
public:
  // `tell` hears of what has just happened to a node.
  quorum_checks(world& of, std::function<void(moment what, const node_place& where)> tell)
      : world_(of), tell_(std::move(tell)) {}

  void look_at(const protocol::raft& raft, const protocol::metadata_image& image, const node_place& of);

private:
  // The state of a node's controller since its last step.
  struct reign {
    leader_epoch term = no_epoch;
    uint64_t life = 0;
    bool leads = false;
    world_time looked = 0,
               begun = 0; // without a gap: one that stood still knows nothing of the time meanwhile
    std::optional<world_time> outlived; // since when another one leads a later term
  };

  void look_at_term(const protocol::raft& raft, const node_place& of);
  void look_at_election(const protocol::raft& raft, const node_place& of);
  void look_at_reign(const protocol::raft& raft, const protocol::metadata_image& image, const node_place& of);
  void look_at_commit(const protocol::raft& raft, const node_place& of);
  void look_for_deposed();
  void look_for_silent(const protocol::metadata_image& image, world_time since, const node_place& of);

  world& world_;
  std::function<void(moment, const node_place&)> tell_;
  std::map<leader_epoch, const node_place*> terms_; // that were won
  const node_place* candidate_ = nullptr;           // of the newest term with a candidate
  leader_epoch stands_ = no_epoch, heard_ = no_epoch;
  offset voters_told_{0};
  offset committed_{0};
  std::map<node_id, offset> synced_;
  std::map<const node_place*, reign> reigns_;
  std::map<const node_place*, world_time> silent_; // nodes without a living process, or one that stands still
};

} // namespace pessoa::sim
