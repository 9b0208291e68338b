// The state behind the REPLICA role: which role has the log, and what follows when it comes back.
//
// Life: idle -> leading or following, as the newest role_command says -> idle -> ... -> closing -> gone. Both roles borrow the
// log. A new epoch, a stop or a removal that arrives meanwhile ends the role first and waits for the loan.
#pragma once

#include "actors/deadline_timer.hpp"
#include "actors/environment.hpp"
#include "actors/interfaces.hpp"
#include "actors/log_loan.hpp"
#include "actors/replica/following.hpp"
#include "actors/replica/replica_table.hpp"

#include <caf/system_messages.hpp>

#include <optional>
#include <variant>

namespace pessoa::actors {

struct replica_state {
  static inline const char* name = "replica";
  using pointer = replica_actor::stateful_pointer<replica_state>;

  explicit replica_state(pointer self_pointer) : self(self_pointer) {}

  void start(environment* env, broker_actor broker, std::unique_ptr<persistence::partition_log> log,
             topic_config config);
  void take_role(const ptr<role_command>& role);
  void status(const ptr<status_query>& query);
  void apply(const topic_config& config);
  void upkeep();
  void make_room();
  void hear(const ptr<peer_word>& word);
  void link_changed(const peer_linked& link);
  void fetch(const ptr<fetch_command>& command);
  void abandon(const ptr<fetch_command>& command);
  void links_changed();
  void tell_leader(const ptr<actors::links_changed>& change);
  void prepare_stop();
  void on_down(const caf::down_msg& down);
  void stop(const ptr<replica_stop>& command);
  void log_back(const ptr<log_returned>& message);
  void failed(const error& why, bool damaged = false);
  void verify(const ptr<verify_command>& command);
  void job_done(const log_job_done& done);
  void answered(const bucket_answer& answer);
  void compacted(const compaction_done& done);
  void compact();
  void query_table(const ptr<table_query>& query);
  void table_done(table_job_done& done);
  void fold();
  void fold_index();
  void closed(const replica_closed& message);
  void tick();

  // -- for tests and the simulator, between two messages ---
  // The rules of a follower; null when it does not follow.
  [[nodiscard]] const protocol::partition_follower* follower() const;
  [[nodiscard]] const replica_table* table() const { return table_ ? &*table_ : nullptr; }

private:
  struct idle {
    std::unique_ptr<persistence::partition_log>
        log; // null: lent to a role that has ended, and on its way back
  };
  struct leading {
    leader_actor partition;
  };
  struct closing {};

  void next_step();
  void begin_role();
  void lead(const role_command& role);
  void follow(const role_command& role);
  // Called after every call into the follower's role, which may have failed or need a tick.
  void look_after_follower();
  // Without a leader: tells the controller what this log has, again and again, since the one that
  // has heard it may be replaced.
  void stand_for_election();
  log_loan lend_log();
  // Writes the marks that have changed, beside the role that has the log.
  void save_marks(bool with_high_watermark);
  void recheck_damage();
  // Makes, replaces or drops the index, as the settings say.
  void configure_index();
  void verified(const verify_command& command, const persistence::partition_log& log);
  void close(std::unique_ptr<persistence::partition_log> log);

  pointer self;
  environment* env_ = nullptr;
  broker_actor broker_;
  partition_key key_;
  topic_config config_;
  std::variant<idle, leading, following, closing> life_;
  std::optional<protocol::replica_roles> roles_;
  offset high_watermark_{0}; // as a follower has heard it
  offset damage_checked_from_ = no_offset;
  std::weak_ptr<verify_command> damage_check_;
  deadline_timer timer_;
  ptr<replica_stop> stopping_;
  std::optional<error> failure_;
  std::optional<replica_table> table_;             // of a coordinator's log
  std::shared_ptr<replica_index> index_;           // null without index.keys and index.due
  std::weak_ptr<persistence::partition_log> lent_; // to the present role
};

} // namespace pessoa::actors
