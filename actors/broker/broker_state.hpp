// The state behind the BROKER role: the applied metadata, the actors of the replicas that this node hosts, and the published
// routes.
//
// protocol/hosting decides which replicas to open, lead, close and delete; this carries it out. A directory
// is deleted only because a committed record says so (failures C9); one that no record explains is left alone
// and named in the log.
#pragma once

#include "actors/broker/route_book.hpp"
#include "actors/environment.hpp"
#include "actors/interfaces.hpp"
#include "actors/peer/peer_monitor.hpp"
#include "protocol/hosting/disk_forecast.hpp"
#include "protocol/hosting/disk_watch.hpp"
#include "protocol/hosting/hosted_replicas.hpp"
#include "protocol/hosting/room_watch.hpp"

#include <map>
#include <set>

namespace pessoa::actors {

struct broker_state {
  static inline const char* name = "broker";
  using pointer = broker_actor::stateful_pointer<broker_state>;

  explicit broker_state(pointer self_pointer) : self(self_pointer) {}

  void start(environment* env);

  // -- metadata ---
  void committed(const metadata_committed& update);
  void wait_for(const ptr<index_wait>& wait);
  void wait_all_ready(const ptr<all_ready_wait>& wait);

  // -- replicas ---
  void opened(log_opened& message);
  void leading(const partition_leading& message);
  void failed(const replica_failed& message);
  void reported(const failure_reported& message);
  void released(const replica_released& message);
  void gone(const replica_gone& message);
  void leftovers(const leftovers_found& message);

  // -- roles (broker_roles.cpp) ---
  void wanted(const partition_key& key) { hosting_->prioritize(key); }
  void roles_taken();

  // -- supervision of peers, replicas and coordinators ---
  void on_peer_linked(const ptr<peer_linked>& message);
  void on_down(const caf::down_msg& down);

  // -- queues (broker_queues.cpp) ---
  void dispatch(const ptr<worker_command>& command);

  // -- a partition that goes on without its lost records (broker_losses.cpp) ---
  void accept_loss(const ptr<loss_acceptance>& command);
  void rebuilt(const replica_rebuilt& message);

  // -- the disk as a whole (broker_storage.cpp) ---
  void check_disk();
  void poll_disk();
  void look_for_room();
  void scrub();

  // -- life ---
  void leave(const ptr<broker_leave>& command);
  void stop(const ptr<broker_stop>& command);
  void upkeep();
  void publish();

  [[nodiscard]] const protocol::metadata_image& image() const { return image_; }

private:
  // Returns true if this process is registered in it.
  bool begin_from(const protocol::metadata_image& state, protocol::metadata_changes& changes);
  // Returns true if this record is the registration of this process.
  bool apply(const metadata_record& record, metadata_index index, protocol::metadata_changes& changes);
  void carry_out(const protocol::hosting_effects& effects);
  // `taken` is kept until every replica has handled its role.
  void send_roles(const std::vector<protocol::hosting_effects::role>& roles,
                  const std::shared_ptr<void>& taken);
  void send_next_roles();
  [[nodiscard]] duration since_last_write(const partition_key& key) const;
  void announce_links();
  void announce_links(const partition_key& key, const local_replica& local);
  void open(const partition_key& key);
  void opened_late(const partition_key& key);
  void remove_old_journal();
  void end_replica(const partition_key& key, bool remove, bool set_aside = false);
  // False if the log was not closed for that.
  bool begin_rebuild(const replica_gone& closed);
  void end_rebuild(const partition_key& key, const std::optional<error>& failure);
  void warn_of_disk();
  [[nodiscard]] protocol::disk_usage measure_topics() const;
  void forecast_disk();
  void check_set_aside();
  void expire_set_aside();
  void collect_index_garbage();
  void make_room(uint64_t shortage);
  void coordinate(const partition_leading& message, const protocol::topic_state& topic);
  // Tells transaction coordinators and their participants of the new routes.
  void announce_routes();
  void end_coordinator(const partition_key& key);
  void forget_dispatcher(const caf::actor_addr& ended);
  // Tells dispatchers that their coordinator has moved, or that the link to it has changed.
  void announce_coordinators();
  void end_dispatchers();
  // Sends itself to leftovers() when the last owner lets go.
  std::shared_ptr<leftovers_found> begin_listing();
  void list_leftovers();
  void save_unclaimed_frames();
  void look_after_node();
  // With `skips_due`, not those that have asked for an upkeep soon.
  void continue_round(bool skips_due);
  void send_upkeep(const partition_key& key, const local_replica& local);
  // Another replica may lead instead of the failed one.
  void report_failure(const partition_key& key, const error& why);
  void changed();
  void link_changed(const peer_changed& link);
  // Returns true if the leaders have to be told.
  bool update_links();
  void send_links(const partition_key& key);
  void check_ready();
  void check_stopped();

  pointer self;
  environment* env_ = nullptr;
  protocol::metadata_image image_;
  std::optional<protocol::hosted_replicas> hosting_;
  local_replicas local_;
  bool caught_up_ = false;              // the first update has been applied
  std::optional<instant> portion_sent_; // of roles; not all of them are handled yet
  bool roles_pause_ = false;            // after a portion

  route_book book_;
  bool publish_pending_ = false;
  std::vector<leader_epoch> transaction_epochs_; // of the transactions topic, as last announced
  std::vector<leader_epoch> coordinator_epochs_; // likewise, of the offsets topic; no_epoch: not reachable
  std::map<std::string, dispatcher_actor> dispatchers_;
  peer_monitor peers_;
  protocol::reachability_tracker links_;
  bool links_tick_pending_ = false;
  std::vector<ptr<index_wait>> index_waits_;
  std::vector<ptr<all_ready_wait>> ready_waits_;

  instant next_look_{};                       // at what the whole node has in common
  instant next_portion_{};                    // of the round, on a node with many replicas
  std::optional<partition_key> looked_after_; // the last one of this round of upkeep; none: the next begins
  bool listing_ = false;                      // a job reads which copies there are
  ptr<broker_stop> stopping_;

  std::set<partition_key> replaced_;  // set aside, and not open again yet
  std::set<partition_key> postponed_; // could not be set aside: the next upkeep tries again
  std::set<partition_key>
      stranded_; // likewise, but moved away: the next start tries again, with the old journal
  // The latest report of each replica's failure, and whether it has been answered.
  std::map<partition_key, std::shared_ptr<std::atomic<bool>>> reports_;
  struct rebuild {
    std::vector<ptr<loss_acceptance>> commands;
    topic_config config;
    bool is_closed = false;
    std::vector<persistence::lost_offsets> lost = {};
  };
  std::map<partition_key, rebuild> rebuilds_; // until the new log is open
  std::optional<protocol::disk_watch> disk_;
  bool has_warned_of_journal_ = false;
  bool polls_disk_ = false;
  std::weak_ptr<void> index_collection_; // while it runs
  protocol::room_watch room_;
  protocol::disk_forecast forecast_;
  std::optional<partition_key> scrubbed_; // the last one of this round; none: the next round begins
  instant scrub_began_{};
};

} // namespace pessoa::actors
