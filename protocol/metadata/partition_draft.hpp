// Builds the next record about one partition: begins with the committed state, and its functions keep the
// rules of in-sync sets and elections.
//
// Promises: a replica leads only from the in-sync set, or as an eligible one or the best of the compared logs while that set
// is empty. Eligible replicas (KIP-966) are forgotten by every record that leaves enough members in sync. Suspects, whose node
// has started since, are forgotten only once that set has a leader: its other members may have ended as well, and not come back.
#pragma once

#include "protocol/metadata/metadata_image.hpp"

#include <set>
#include <span>

namespace pessoa::protocol {

// The nodes that may lead and be in sync once the proposal is committed: those of the image, changed by the
// node that the proposal is about; if the controller's links are known, only nodes that it hears.
class living_nodes {
public:
  explicit living_nodes(const metadata_image& image, const std::set<node_id>* linked = nullptr)
      : image_(&image), linked_(linked) {}
  // The node comes (back) or goes with this proposal.
  [[nodiscard]] living_nodes with(node_id arriving) const;
  [[nodiscard]] living_nodes without(node_id going) const;
  // These nodes are elected only where no other can be, in the order given. They must outlive the result.
  [[nodiscard]] living_nodes avoiding(std::span<const node_id> nodes) const;

  [[nodiscard]] bool operator()(node_id node) const;
  [[nodiscard]] bool registers(node_id node) const { return node == arriving_; }
  [[nodiscard]] int32_t feature_level() const { return image_->feature_level(); }
  [[nodiscard]] bool is_drained(node_id node) const;
  [[nodiscard]] std::span<const node_id> avoided() const { return avoided_; }

private:
  const metadata_image* image_;
  const std::set<node_id>* linked_;
  node_id arriving_{-1}, going_{-1};
  std::span<const node_id> avoided_;
};

class partition_draft {
public:
  partition_draft(const topic_state& topic, size_t index, living_nodes living);

  [[nodiscard]] const partition_state& state() const { return next_; }

  // Members that leave stay eligible while fewer than min_in_sync remain; those that are `lost` do not.
  void set_in_sync(std::vector<node_id> isr, const std::vector<node_id>& lost = {});
  void remove_from_in_sync(node_id member);
  // Its log is gone or has failed: it may not lead before it has caught up again.
  void lose(node_id member);
  // Its log may be older than it was: out of the set, and elected only where its log is the best there is. `stale`: its directory
  // is known to have gone back. Returns false for one that could not be elected anyway.
  bool doubt(node_id member, bool stale = false);
  // Makes the node the leader, in a new epoch. Returns false and changes nothing if it may not lead.
  bool elect(node_id candidate);
  // The same for the replica whose log was found to be the best (candidates.hpp), in an epoch above `reported`.
  bool elect_best(node_id candidate, leader_epoch reported);
  // The node leads although its log may lack committed records, and no absent replica can be elected any more. A node that is
  // no replica takes the place of the first. Requires: the partition has no leader, and the node lives.
  void elect_unclean(node_id candidate, const log_tip& log, leader_epoch reported);
  // After an election: the new leader, whose log is `elected`, may lack committed records. Tails up to the epoch `all_up_to`
  // may have some even if their logs are behind that one.
  void note_doubt(const log_tip& elected, leader_epoch all_up_to);
  // Elects the first replica that may lead, on a drained node only if there is no other; without one the partition has no
  // leader, in a new epoch. Returns whether there is one. Avoided nodes come after the others that are not drained.
  bool elect_any();
  // A new epoch under the same leader, so that the leader forgets everything about the replicas.
  void raise_epoch();
  // The epoch becomes higher than `other`, unless it is already.
  void raise_epoch_above(leader_epoch other);
  void set_min_in_sync(int16_t count);
  // Replicas come and go at once: the end of a move, or of a raise of the factor.
  void swap(std::vector<node_id> isr, int16_t min_in_sync);
  // This replica leads as soon as it can.
  void prefer(node_id replica);
  void plan(std::vector<node_id> adding, std::vector<node_id> removing);
  void drop_plan();
  // Replaces the target, and drops a step that does not lead there. A target that is reached already only sets the order.
  void set_target(std::vector<node_id> target, move_reason reason);
  // Drops the target and the running step. Finished steps stay.
  void cancel_move();
  void set_pinned(bool pinned) { next_.pinned = pinned; }

  [[nodiscard]] bool changed() const { return next_ != committed_; }
  // With a partition epoch above the committed one, changed or not.
  [[nodiscard]] partition_changed record() const;

private:
  void forget_overtaken();
  void finish_move_if_reached();

  topic_id topic_;
  partition_id index_;
  living_nodes living_;
  partition_state committed_, next_;
};

} // namespace pessoa::protocol
