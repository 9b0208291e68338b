// Which copies of partitions this node holds, and what is to be done about each: reality follows the metadata.
//
// Events come in, what to do comes out; the broker carries it out and reports back. Nothing is opened, led, followed or
// deleted before the node has applied its own registration: what it replays until then may speak of an earlier life. A copy
// is deleted only because a committed record took its topic or its place among the replicas away; in the second case only
// after the leader has confirmed that it has the records. A damaged copy is set aside and made again, but only once a committed
// record has made it unelectable.
#pragma once

#include "protocol/hosting/role_queue.hpp"
#include "protocol/metadata/metadata_image.hpp"

#include <deque>
#include <functional>
#include <set>

namespace pessoa::protocol {

// The parts of the metadata that some committed records have changed.
struct metadata_changes {
  std::set<topic_id> topics;   // made, grown or deleted
  std::set<topic_id> settings; // of these topics
  std::set<partition_key> partitions;
  std::set<node_id> nodes; // began a life, were lost or found again, or were marked

  void note(const metadata_record& record);
};

enum class replica_stage : uint8_t {
  waiting, // for its turn to be opened
  opening, // a job recovers its log
  broken,  // it could not be opened
  open,
  closing,
  removing, // and its data with it, or that is set aside
};

struct hosted_replica {
  replica_stage stage = replica_stage::waiting;
  std::optional<error> failure;        // of its log, at the opening or since
  uint32_t pause = 0, rounds_left = 0; // between two attempts to open it, in rounds of try_again()
  bool told = false;                   // has a role
  bool role_waits = false;             // a newer one is in the queue
  bool is_wanted = false;              // by a request, before it was opened
  bool damaged = false;                // the failure is one that a new copy ends
  bool reported = false;               // the controller has committed the failure
  leader_epoch to_lead = no_epoch, leads = no_epoch;
  bool counted_unready = false, counted_failed = false;
};

struct hosting_effects {
  struct role {
    partition_key key;
    partition_state state;
    std::map<node_id, incarnation> lives; // of its members that are registered and not fenced
    std::vector<node_id> full = {};       // of its replicas, those with a full disk
    duration follower_delay{0};           // as in role_assignment
  };
  std::vector<partition_key> open; // recover these logs now
  std::vector<role> tell;
  std::vector<partition_key> configure; // the topic has other settings
  std::vector<partition_key> close, remove;
  std::vector<partition_key> set_aside; // close it, and move its folder out of the way
};

// More roles than a portion are not assigned at once: they wait in a role_queue.
struct role_pacing {
  size_t portion = SIZE_MAX;
  std::function<duration(const partition_key&)> since_last_write = nullptr;
};

class hosted_replicas {
public:
  // `clean`: the last stop was clean, so a log that is never opened is as it should be.
  hosted_replicas(node_id self, size_t opens_in_parallel, bool clean, role_pacing pacing = {})
      : self_(self), opens_max_(opens_in_parallel), clean_(clean), pacing_(std::move(pacing)) {}

  // The node may act from now on: its own registration is part of the image.
  hosting_effects registered(const metadata_image& image);
  hosting_effects changed(const metadata_image& image, const metadata_changes& what);
  // Every open replica gets its role again.
  hosting_effects repeat_roles(const metadata_image& image);
  // The next portion of the roles that wait.
  hosting_effects next_roles(const metadata_image& image);
  // A request waits for this replica: it is opened and gets its role before idle ones.
  void prioritize(const partition_key& key);
  // The log is open, or why not.
  hosting_effects opened(const metadata_image& image, const partition_key& key, std::optional<error> failure);
  // The replica serves this epoch. False: that is old.
  bool leading(const partition_key& key, leader_epoch epoch);
  void failed(const partition_key& key, const error& why, bool damaged = false);
  // The controller has taken the failure of this copy: it is neither electable nor about to be admitted.
  hosting_effects reported(const metadata_image& image, const partition_key& key);
  // The leader of that epoch has all records of this copy, which is no replica any more.
  hosting_effects released(const metadata_image& image, const partition_key& key, leader_epoch epoch);
  // Its copy is closed or deleted; `problem`: not in order.
  hosting_effects gone(const metadata_image& image, const partition_key& key, bool problem);
  // A round of upkeep: logs that could not be opened are tried again where that may pass. A full disk may have room by now;
  // after any other failure of the disk each attempt waits twice as long as the one before, since it can hold up readers.
  hosting_effects try_again();
  // A copy on the disk that an earlier life left, and that a record has taken away: it is removed like any other.
  hosting_effects found(const metadata_image& image, const partition_key& key);
  // Closes the damaged copy of a partition that has no other; gone() opens it again. `has_damaged_batch`: it is served, but a
  // read has failed. Errors: election_not_needed, if it is not damaged; invalid_argument, leader_not_available.
  result<hosting_effects> close_for_rebuild(const metadata_image& image, const partition_key& key,
                                            bool has_damaged_batch);
  // Closes everything; what is committed from now on waits for the next start.
  hosting_effects stop();

  [[nodiscard]] const std::map<partition_key, hosted_replica>& all() const { return all_; }
  [[nodiscard]] const hosted_replica* find(const partition_key& key) const;
  [[nodiscard]] bool is_registered() const { return registered_; }
  [[nodiscard]] const role_queue& waiting_roles() const { return roles_; }
  [[nodiscard]] bool opening() const { return opening_ > 0 || !waiting_.empty(); }
  // Every log is open or has failed, leaders lead, followers have their role.
  [[nodiscard]] bool ready() const;
  [[nodiscard]] size_t failures() const { return failed_; }
  [[nodiscard]] bool stopped() const { return stopping_ && all_.empty(); }
  // After the stop: every log was closed in order, or is as a clean stop left it.
  [[nodiscard]] bool stopped_clean() const { return stopped_clean_; }

private:
  using entry = std::map<partition_key, hosted_replica>::iterator;

  // Each leaves the replicas that need a role to assign_roles().
  void reconcile(const metadata_image& image, const partition_key& key, hosting_effects& out);
  void reconcile(const metadata_image& image, const topic_id& topic, hosting_effects& out);
  void assign_roles(const metadata_image& image, hosting_effects& out);
  void tell(const metadata_image& image, entry which, const partition_state& state, hosting_effects& out);
  void open_next(hosting_effects& out);
  // Hands the copy to `list`, one of the effects that end it.
  void end(entry which, std::vector<partition_key>& list);
  void count(hosted_replica& replica, bool there = true);
  void erase(entry which);

  node_id self_;
  size_t opens_max_;
  bool clean_;
  role_pacing pacing_;
  role_queue roles_;
  std::vector<entry> need_roles_; // empty between two calls
  std::map<partition_key, hosted_replica> all_;
  std::deque<partition_key> waiting_; // some may have been given up since
  std::deque<partition_key> wanted_;  // of these, the ones that are opened first
  size_t opening_ = 0, unready_ = 0, failed_ = 0;
  bool registered_ = false, stopping_ = false, stopped_clean_ = true;
};

} // namespace pessoa::protocol
