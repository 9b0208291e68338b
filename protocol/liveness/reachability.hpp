// What the state of a node's links means for the partitions that it leads. Pure, one object per node.
//
// A link that goes down is first left to the controller, which fences a dead node for all partitions in one
// decision. Only a link that stays down is reported to the leaders. docs/internals/protocols/links.md.
#pragma once

#include "schema/ids.hpp"
#include "schema/seams/clock.hpp"

#include <map>
#include <optional>
#include <set>
#include <vector>

namespace pessoa::protocol {

struct reachability {
  std::set<node_id> unreachable;
  // This node has lost the controller: it can change no in-sync set, and would not learn of an election.
  bool isolated = false;
  // It is isolated although it reaches a majority of the voters: they have a controller, which has fenced it.
  bool presumed_fenced = false;
  friend bool operator==(const reachability&, const reachability&) = default;
};

class reachability_tracker {
public:
  // Longer than the difference between two nodes in noticing the same silence.
  static constexpr duration fencing_grace = std::chrono::milliseconds{300};
  // Longer than the election that follows the death of a controller.
  static constexpr duration election_grace = std::chrono::milliseconds{500};
  // Longer than an election with a split vote.
  static constexpr duration presume_fenced_after = std::chrono::seconds{1};
  static constexpr duration update_interval = std::chrono::milliseconds{100};

  // The first three times grow with the round trip between two sites.
  explicit reachability_tracker(duration round_trip = {}) : round_trip_(round_trip) {}

  void link_changed(node_id node, bool up, instant now);
  void forget(node_id removed) { down_since_.erase(removed); }
  // Returns whether current() has changed. `controller` is -1 while none is known.
  // Requires: called every update_interval while any_link_down().
  bool update(node_id controller, const std::vector<node_id>& voters, instant now);
  // Notes that this node leads the partition. Returns false if it has led it before since current() last
  // changed: the leadership has come back, so handing it over again would only pass it around.
  bool note_leadership(const partition_key& key) { return led_.insert(key).second; }

  [[nodiscard]] const reachability& current() const { return current_; }
  [[nodiscard]] bool any_link_down() const { return !down_since_.empty(); }

private:
  duration round_trip_;
  std::map<node_id, instant> down_since_;
  std::optional<instant> no_controller_since_;
  instant no_majority_at_ = instant::min(); // the last time; the election may only begin after it
  reachability current_;
  std::set<partition_key> led_;
};

} // namespace pessoa::protocol
