// Compacts a borrowed log in small steps with pauses between them, so that appends are not delayed.
//
// Most pieces of a round run beside the log's one writer. A few short ones need the writer's turn
// (work_alone()). One partition of a node at a time is compacted, which bounds memory and bytes a second.
//
// protocol::compaction_round decides which records stay, persistence::log_rewrite writes the files. docs/internals/protocols/compaction.md
#pragma once

#include "actors/compaction/erasure_report.hpp"
#include "actors/compaction/floor_watch.hpp"
#include "actors/environment.hpp"
#include "actors/interfaces.hpp"
#include "actors/log_loan.hpp"
#include "protocol/partition/compaction.hpp"
#include "protocol/partition/erasure.hpp"

#include <functional>
#include <optional>

namespace pessoa::actors {

struct compactor_options {
  environment* env = nullptr;
  log_loan log;
  std::function<void(ptr<compaction_done>)> tell; // any thread
  std::function<void(duration)> wake;             // then say woken() and go_on()
  replica_actor replica;                          // verifies the log when a round meets damage
  bool leads = false; // only the leader names the readers that compaction has long waited for
};

class compactor {
public:
  explicit compactor(compactor_options options)
      : options_(std::move(options)), floors_(*options_.env, options_.log->key()),
        report_(*options_.env, options_.log->key()), reach_(options_.log->log_end()) {}

  // Every record that has replaced another in this log lies below it, also after rounds of earlier roles and leaders.
  [[nodiscard]] offset reach() const { return reach_; }

  // When the role begins, and with new settings: a request or a short bound does not wait for the next upkeep.
  void configure(const topic_config& config);
  void note_bucket(bool may_have_records) { report_.note_bucket(may_have_records); }
  // A follower that lacks committed records. Those that it gets may be old.
  void note_behind(bool is_behind) { is_behind_ = is_behind; }

  // After the log may have changed. Cheap.
  void note_use() {
    if (idle_at_) end_idleness();
  }
  void woken() { resting_ = false; }
  // At upkeep, and when it is woken: goes on with a round, begins one that is due, or closes an old segment. Leaves records above
  // the last stable offset, tombstones above `cleaned_by_all`, and what groups and queues still need.
  void go_on(const topic_config& config, offset last_stable, offset cleaned_by_all);
  // A piece beside the writer is over. Ignores results of an earlier role.
  void finished(const compaction_done& done);

  // The next piece needs the writer's turn: the role runs work_alone() on the storage pool, then calls
  // finished_alone().
  [[nodiscard]] bool wants_to_be_alone() const;
  [[nodiscard]] std::function<result<void>()> work_alone();
  [[nodiscard]] bool is_alone() const { return alone_; }
  void finished_alone(const result<void>& outcome);

private:
  class round;

  void look(const topic_config& config, offset last_stable, offset cleaned_by_all);
  void begin(const topic_config& config, offset last_stable, offset cleaned_by_all);
  [[nodiscard]] protocol::log_reach measure(const topic_config& config, offset last_stable) const;
  [[nodiscard]] protocol::request_step requested_step(const topic_config& config, offset last_stable) const;
  [[nodiscard]] compaction_obstacle find_obstacle(const topic_config& config, offset last_stable,
                                                  offset end) const;
  void report_request(const topic_config& config, offset last_stable);
  void report_delay(const topic_config& config, offset last_stable);
  void limit_journal(const topic_config& config);
  void watch_bound(duration step);
  void end_idleness();
  void wake_within(duration pause);
  [[nodiscard]] bool is_pausing() const { return not_before_ && options_.env->time->now() < *not_before_; }
  // A quarter of the age of the request that waits; nullopt without one.
  [[nodiscard]] std::optional<duration> request_pause() const;
  [[nodiscard]] bool is_due(const topic_config& config, const persistence::compaction_backlog& there,
                            offset cleaned_by_all, offset read_by_all) const;
  [[nodiscard]] bool has_deleted_records(const persistence::compaction_backlog& there) const;
  void name_holders(const topic_config& config, const floor_watch::report& readers);
  void wait_for_readers(const topic_config& config);
  void wait_for_upkeep(const topic_config& config);
  void pause_or_end(const result<void>& outcome);
  void retry_later(const error& why);
  void rest(duration pause);

  compactor_options options_;
  floor_watch floors_;
  erasure_report report_;
  offset reach_;
  std::shared_ptr<round> round_; // a job that works on it holds it, too
  bool working_ = false;
  bool is_behind_ = false;
  bool alone_ = false;
  bool rolling_ = false;                                // the next piece closes the active segment
  std::optional<protocol::kept_tombstones> tombstones_; // nullopt: the log was not looked at yet
  bool resting_ = false;                                // upkeep does not cut a pause short
  std::optional<instant> not_before_;                   // after a round that failed
  compaction_obstacle obstacle_;                        // that the last attempt to begin a round has met
  int64_t request_ = 0;                                 // the number of the newest one
  std::optional<instant> requested_at_;                 // while it is not done
  std::optional<offset> requested_end_;      // a round is due while the log is not compacted up to it
  offset journalled_end_ = no_offset;        // a purge of the records below it is requested
  uint64_t journal_purge_ = 0;               // its number
  std::optional<compaction_target> idle_at_; // the log's bounds, while a short bound has nothing to remove
  instant alarm_ = instant::min();
};

} // namespace pessoa::actors
