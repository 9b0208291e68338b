// The state behind the CONTROLLER role. On every node it applies committed metadata records to the image and
// passes them to the broker. The node that leads the log decides requests by protocol/metadata, one at a
// time, proposes the records, and answers when they are committed. Other nodes forward requests to it.
//
// One at a time, because every decision must see the state that all earlier ones made. A failed metadata log is fatal: the node
// restarts from disk and learns what was committed.
#pragma once

#include "actors/controller/consensus.hpp"
#include "actors/deadline_timer.hpp"
#include "actors/environment.hpp"
#include "actors/interfaces.hpp"
#include "actors/peer/peer_monitor.hpp"
#include "protocol/liveness/node_leases.hpp"
#include "protocol/load/load_watch.hpp"
#include "protocol/metadata/candidates.hpp"
#include "protocol/metadata/due_partitions.hpp"
#include "protocol/metadata/enforcement_watch.hpp"
#include "protocol/metadata/hold_rules.hpp"
#include "protocol/metadata/node_timers.hpp"
#include "protocol/metadata/reconnect_waits.hpp"

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace pessoa::actors {

// Copyable carrier, because CAF copies spawn arguments.
using metadata_box = std::shared_ptr<metadata_log>;

struct controller_state {
  static inline const char* name = "controller";
  using pointer = controller_actor::stateful_pointer<controller_state>;
  // Called once, or dropped: then the caller's responder answers. A refusal may have an outcome, too.
  using answer_function = std::function<void(const error& refused, const controller_outcome&)>;

  explicit controller_state(pointer self_pointer) : self(self_pointer) {}

  void start(environment* env, metadata_log opened, cluster_created first);
  void subscribe(const broker_actor& broker);
  // A request of this node; answered in order.
  void ask(const controller_command& command);
  void hear(const peer_word& word);
  void on_peer_linked(const peer_linked& linked);
  void on_down(const caf::down_msg& down);
  void stop(const ptr<controller_stop>& command);
  void commit_finished(const metadata_commit_done& done);
  void snapshot_written(const metadata_snapshot_written& done);
  void position_saved(const metadata_position_saved& done);
  void tick();

  [[nodiscard]] const protocol::metadata_image& image() const { return image_; }
  [[nodiscard]] const protocol::raft& raft() const { return consensus_->raft(); }
  [[nodiscard]] const protocol::due_partitions& due() const { return due_; }
  [[nodiscard]] const protocol::load_watch& loads() const { return loads_; }
  // Between two messages: the first broken invariant in words.
  [[nodiscard]] std::optional<std::string> check_invariants() const;

private:
  using records = std::vector<metadata_record>;

  struct request {
    controller_request what;
    answer_function answer;
    std::optional<node_id> from; // another node, whose own controller tries again
    instant deadline;            // to find a leader, or to hear from it
  };
  struct decided {
    request asked;
    controller_outcome outcome;
    error refused;
  };
  // Decided by this node; not known yet whether it will be committed.
  struct proposal {
    offset end{0};
    leader_epoch term;
    std::vector<decided> answers; // never empty: the controller's own proposals are not remembered
  };
  // Decided without a change; answered once a majority has confirmed that this node still led (failures C15).
  struct reading {
    uint64_t round = 0;
    decided answer;
  };
  struct link {
    peer_identity peer;
    uint16_t version = 0;
    std::optional<leader_epoch>
        checked_term; // its history has this node's position, so it may be followed in this term
    std::optional<metadata_index> log_last; // of that history
  };

  // -- on every node (controller_state.cpp) ---
  void link_changed(const peer_changed& changed);
  void react(consensus::news news);
  void take_installed(const protocol::raft_snapshot& snapshot);
  void take_committed(const std::vector<protocol::raft_entry>& entries);
  [[nodiscard]] bool apply(const metadata_record& record);
  void note_address(const metadata_record& record);
  void note_addresses();
  void note_removed(node_id node);
  void note_voters();
  void note_size();
  void take_snapshot_if_due();
  result<records> records_of(const protocol::raft_entry& entry) const;
  void go_on();
  void schedule_tick();
  [[nodiscard]] std::optional<instant> next_deadline() const;
  void close_if_done();
  void close();
  [[nodiscard]] instant now() const { return env_->time->now(); }

  // -- a node follows only its own history (controller_history.cpp) ---
  // The brokers hear of records once their position is in the vote file.
  void tell(metadata_committed news);
  void save_position();
  void release_told(size_t count);
  [[nodiscard]] protocol::log_position acted_on() const;
  [[nodiscard]] protocol::term_history history_of_log() const;
  void send_history(node_id to);
  void check_history(node_id from, const peer::leader_history& m);
  [[nodiscard]] bool may_hear(node_id from, const peer::raft_message& m) const;
  void check_foreign_leader();
  void end_if_cluster_is_older();
  // Tells that leader, and then ends the process.
  void end_diverged(node_id leader, const std::string& why);
  void halt();

  // -- while this node leads (controller_leading.cpp) ---
  void decide_what_waits();
  void begin_term();
  [[nodiscard]] bool may_decide() const;
  void decide(request next);
  [[nodiscard]] std::optional<error> refused_for_room(const controller_request& what) const;
  void take_with_it(records& changes, std::vector<decided>& answers);
  void propose(const records& proposed, std::vector<decided> answers);
  void settle(const protocol::raft_entry& committed);
  void withdraw(const error& why);
  void answer_confirmed();
  // Nothing to do: empty.
  records own_work();
  records fence_and_unfence();
  void take_word(const controller_request& of_candidate);

  // -- nodes come and go, while this node leads (controller_membership.cpp) ---
  [[nodiscard]] std::set<node_id> lost_nodes() const;
  [[nodiscard]] quorum_state quorum() const;
  records change_voters();
  [[nodiscard]] bool may_balance() const;
  records balance();
  records balance_load(); // requires: balance() has found nothing
  [[nodiscard]] bool is_balancing();
  // A drained or leaving controller asks another voter to lead.
  void give_up_role();

  // -- load (controller_load.cpp) ---
  void sample_load_if_due();
  void send_load_report();
  [[nodiscard]] std::vector<moved_for_load> newest_load_moves() const;

  // -- a permissive cluster begins to enforce (controller_security.cpp) ---
  void watch_callers();
  void report_quiet_if_due();
  records enforce_if_quiet(); // while this node leads

  // -- while another one does (controller_following.cpp) ---
  void hand_on();
  void hear_request(const peer_identity& from, const peer::ask_controller& m);
  void hear_answer(const peer_identity& from, const peer::controller_answered& m);
  void lose_sent(node_id to);
  void give_up_proposed();
  void expire();

  pointer self;
  environment* env_ = nullptr;
  std::optional<consensus> consensus_;
  protocol::metadata_image image_;
  records recovered_; // of the log as it was opened, until they are committed
  offset recovered_begin_{0}, recovered_end_{0};
  std::optional<voters_changed> snapshot_; // its voters, while a job writes it
  uint64_t log_bytes_ = 0;                 // committed since the last one
  cluster_created first_;                  // the record that begins the log
  std::vector<broker_actor> brokers_;
  peer_monitor peers_;
  std::map<node_id, link> links_; // to other nodes, as last heard
  ptr<controller_stop> stopping_;
  bool handed_over_ = false, closed_ = false;
  deadline_timer timer_;
  std::optional<bool> other_voters_; // as noted in the data directory

  struct untold {
    ptr<metadata_committed> news;
    std::vector<broker_actor> to;
  };
  std::deque<untold> untold_;
  size_t saving_ = 0; // a job saves the position behind so many of them
  protocol::log_position saved_;
  struct foreign_leader {
    node_id node;
    instant deadline; // to find a leader of this node's own history
  };
  std::optional<foreign_leader> foreign_;
  struct ending {
    error why;
    instant deadline;
  };
  std::optional<ending> ending_; // nothing else happens any more

  std::deque<request> waiting_;
  std::optional<proposal> proposed_;
  std::deque<reading> readings_;
  protocol::candidates candidates_;  // for partitions without a leader
  std::set<node_id> removed_in_log_; // at the start, committed or not
  std::set<node_id> removed_;        // by a recovery, committed or not; or by a committed node_removed
  protocol::due_partitions due_;
  protocol::node_timers timers_;
  protocol::hold_leases hold_leases_;
  protocol::reconnect_waits reconnect_waits_; // also kept while another node leads
  struct balanced {
    metadata_index index;
    std::set<node_id> alive, unreliable;
    friend bool operator==(const balanced&, const balanced&) = default;
  };
  std::optional<balanced> balanced_; // the last state in which balancing found nothing
  bool balance_due_ = false;
  instant next_balance_{};
  instant next_hand_over_{};
  std::optional<protocol::node_leases> leases_;
  instant next_look_{};
  bool look_after_ = false; // nodes have changed since the last look

  protocol::load_averages load_averages_; // of this node
  instant sampled_at_{}, next_sample_{};
  std::optional<node_id> reported_to_; // has the newest report
  protocol::load_watch loads_;

  protocol::enforcement_watch enforcement_;
  instant next_quiet_report_{};

  struct sent_request {
    node_id to;
    request asked;
  };
  std::map<uint64_t, sent_request> sent_; // to the leader, by id
  uint64_t last_id_ = 0;
  instant next_expiry_{};  // thousands may wait: they are looked through now and then, not at each message
  instant hand_on_from_{}; // the addressed node does not lead: wait a moment before asking again
};

} // namespace pessoa::actors
