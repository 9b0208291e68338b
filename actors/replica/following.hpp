// A replica's role as a follower: carries out the decisions of protocol::partition_follower on the borrowed
// log.
//
// A log has one writer: batches that come while a job runs wait and form the next one. In this order: reporting a loss, cutting the log, new
// settings, its start and local start, a roll, compaction, batches, and rest. Dropping this object ends the role;
// the log is back when the last job is over.
#pragma once

#include "actors/compaction/compactor.hpp"
#include "actors/environment.hpp"
#include "actors/interfaces.hpp"
#include "actors/late_sync.hpp"
#include "actors/log_loan.hpp"
#include "actors/replica/follower_reader.hpp"
#include "protocol/partition/partition_follower.hpp"

#include <optional>
#include <variant>
#include <vector>

namespace pessoa::actors {

class follower_check;

struct following_options {
  environment* env = nullptr;
  replica_actor replica; // hears of finished jobs
  uint64_t role = 0;     // that they name
  log_loan log;
  node_id leader;
  leader_epoch epoch{0};
  bool in_sync = false;
  incarnation life; // of this node
  offset high_watermark{0};
  topic_config config;
  std::function<void(duration)> wake; // then say compact()
  bool files_open = true;             // an earlier role may have used the log
  bool removed = false;               // no replica any more: it only checks that the leader has its records
  bool added = false;                 // by a move, so the budget of moves applies
  std::shared_ptr<replica_index> index = nullptr;
  doubtful_election doubt = {};
};

class following {
public:
  explicit following(following_options options);
  following(const following&) = delete;
  following& operator=(const following&) = delete;

  void begin();
  void hear(const peer::replica_message& word);
  void ask_again();
  void learn(bool in_sync);
  void fetch(const ptr<fetch_command>& command);
  void abandon(const ptr<fetch_command>& command) { reader_.abandon(command); }
  void links_changed() { carry_out({}); }
  void job_done(const log_job_done& done);
  void bucket_answered();
  void tick();
  void upkeep();
  void make_room();
  void prepare_stop();
  void apply(const topic_config& config, std::shared_ptr<replica_index> index);
  void index_moved();
  void compact_again(); // after a pause
  void compacted(const compaction_done& done);

  // The failure that ends this role.
  [[nodiscard]] const std::optional<error>& failure() const { return failure_; }
  [[nodiscard]] const protocol::partition_follower& rules() const { return rules_; }
  [[nodiscard]] const persistence::partition_log& log() const { return *options_.log; }
  [[nodiscard]] log_loan log_to_read() {
    used_since_upkeep_ = files_open_ = true;
    return options_.log;
  }
  [[nodiscard]] incarnation life() const { return options_.life; }
  // When tick() must run next, if anything waits.
  [[nodiscard]] std::optional<instant> next_deadline() const;

private:
  enum class job : uint8_t { none, write, cut, start, rest, compaction, loss, purged, eviction, roll };

  void compact();
  void carry_out(protocol::follower_effects effects);
  void check_bucket();
  [[nodiscard]] bool is_index_behind() const;
  void release_held_fetch();
  void perform(protocol::send_to_leader& e);
  void perform(protocol::write_batches& e);
  void perform(const protocol::truncate_log& e);
  void perform(const protocol::begin_log_at& e);
  void perform(const protocol::move_log_start& e);
  void perform(const protocol::move_local_start& e);
  void perform(const protocol::complain& e);
  void perform(const protocol::stop_following& e);

  void next_job();
  void write();
  void cut();
  void note_loss(offset from, offset committed_end);
  void report_loss();
  void loss_reported(const result<void>& outcome);
  void write_refused();
  // On the storage pool, for what is no commit.
  void run(job kind, std::function<result<void>(persistence::partition_log&)> work);
  void write_done(const persistence::commit_outcome& outcome);
  void other_done(job kind, const result<void>& outcome);

  following_options options_;
  protocol::partition_follower rules_;
  follower_reader reader_;
  compactor compactor_;
  late_sync late_sync_;
  std::shared_ptr<replica_meter> meter_;
  std::shared_ptr<follower_check> check_; // null until one is wanted
  std::optional<protocol::move_pacer> pacer_;
  std::optional<peer::replica_fetch> held_fetch_; // until the budget allows it
  instant fetch_due_{};
  std::optional<error> failure_;

  job running_ = job::none;
  std::vector<persistence::frame_input> waiting_;
  std::optional<std::variant<protocol::truncate_log, protocol::begin_log_at>> cut_;
  std::optional<offset> new_start_;
  std::optional<protocol::move_local_start> eviction_;
  std::optional<records_lost> loss_; // to be committed before the records go
  std::optional<error> stop_;        // becomes the failure after that
  purge_marks purged_;               // to be saved before `waiting_` is written
  std::optional<topic_config> new_config_;
  bool used_since_upkeep_ = false;
  bool upkeep_requested_ = false; // since the last one, because the log is in use
  bool files_open_ = true;        // as far as we know
  bool rest_due_ = false;
  bool roll_due_ = false;
  bool holds_reports_; // a move waits for the index of the replica that it adds
};

} // namespace pessoa::actors
