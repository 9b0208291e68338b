// Decides which role a replica takes, leader, follower or candidate, and when it changes. Pure, one object per replica.
//
// An epoch is served once: an older assignment is ignored, a repeated one only updates the present role. A new role
// is pending until the former one has returned the log.
#pragma once

#include "protocol/metadata/metadata_image.hpp"
#include "schema/seams/clock.hpp"

#include <map>
#include <optional>

namespace pessoa::protocol {

// The newest committed state of a partition.
struct role_assignment {
  partition_state state;
  std::map<node_id, incarnation> lives; // of its replicas that are registered and not fenced
  bool has_table = false;               // a coordinator's log: every replica folds it into a table
  std::vector<node_id> full = {};       // of its replicas, those with a full disk
  duration follower_delay{0}; // how much later the replicas of an idle partition may get their roles
};

class replica_roles {
public:
  enum class step : uint8_t {
    none,
    change_role, // end the present role, then call begin_pending()
    update_role, // the same epoch, with another in-sync set or other live replicas
    stand_again  // as a candidate, at once
  };

  explicit replica_roles(node_id self) : self_(self) {}

  // `following`: the present role is that of a follower.
  step assign(const role_assignment& role, bool following, instant now);
  // Takes the pending role, unless there is none or it cannot begin yet. Requires: no role has the log.
  std::optional<role_assignment> begin_pending(instant now);

  // A replica of a partition without a leader reports its log to the controller, repeatedly, because the controller
  // may be replaced. Returns when the next report is due; nullopt for a replica that is no candidate.
  [[nodiscard]] std::optional<instant> candidacy_due() const { return candidacy_due_; }
  void candidacy_sent(instant now);

  [[nodiscard]] bool has_pending() const { return pending_.has_value(); }
  [[nodiscard]] leader_epoch epoch() const { return epoch_; } // of the newest role that began
  [[nodiscard]] uint64_t roles_begun() const { return roles_begun_; }
  [[nodiscard]] incarnation own_incarnation() const { return incarnation_; }
  // As the newest assignment says.
  [[nodiscard]] bool is_member() const { return member_; }
  [[nodiscard]] bool is_in_sync() const { return in_sync_; }
  [[nodiscard]] bool is_replicated() const { return replicated_; }

private:
  node_id self_;
  incarnation incarnation_;
  std::optional<role_assignment> pending_;
  leader_epoch epoch_ = no_epoch;
  uint64_t roles_begun_ = 0;
  std::optional<instant> candidacy_due_;
  duration candidacy_backoff_{};
  bool member_ = true, in_sync_ = false, replicated_ = false;
};

} // namespace pessoa::protocol
