// The commit service behind commit_service.hpp: a queue, and its rounds on the pool.
//
// A round takes everything that waits, and divides it into shares, which are written, synced and answered side by side.
// Only one round writes at a time. Each pool job holds its round, so that a pool which drops its jobs drops the round and
// every answer in it, unrun. Files path: group_commit.cpp. Journal path: group_commit_journal.cpp.
// Small rounds of that path on the writer's thread: group_commit_async.cpp.
#pragma once

#include "persistence/commit/async_writer.hpp"
#include "persistence/commit/commit_service.hpp"
#include "persistence/commit/free_space.hpp"
#include "persistence/commit/journal.hpp"
#include "persistence/commit/journal_recovery.hpp"
#include "persistence/commit/latency_histogram.hpp"
#include "persistence/log/write_behind.hpp"

#include <atomic>
#include <condition_variable>
#include <map>
#include <mutex>
#include <set>
#include <unordered_map>

namespace pessoa::persistence {

class group_commit final : public commit_service {
public:
  group_commit(storage_env& env, std::string directory, thread_pool& pool, const clock& time,
               commit_settings settings);
  ~group_commit() override;
  result<void> open();

  std::optional<std::string> unattributed_loss() override;
  void accept_loss() override;
  journal_frames recovered(const partition_key& key) override;
  void recovered_in_vain(const partition_key& key) override;
  std::vector<partition_key> unclaimed() override;
  result<void> recovery_complete() override;
  void commit_in_steps(std::shared_ptr<partition_log> log, std::vector<frame_input> frames,
                       std::function<void(offset)> written,
                       std::function<void(commit_outcome)> done) override;
  bool extend(const partition_log& log, const std::vector<frame_input>& frames) override;
  void together(const std::function<void()>& requests) override;
  result<void> flush() override;
  void begin_purge() override;
  result<bool> purge_step() override;
  result<void> detach(partition_log& log) override;
  result<void> discard(partition_log& log) override;
  [[nodiscard]] commit_counters counters() const override;
  [[nodiscard]] std::optional<error> refusing() const override;
  [[nodiscard]] std::optional<space_info> space() const override;
  void look_at_space() const override;
  [[nodiscard]] disk_condition condition() const override;
  void probe_disk() override;

private:
  struct request {
    std::shared_ptr<partition_log> log;
    std::vector<frame_input> frames;
    std::function<void(offset)> written;
    std::function<void(commit_outcome)> done;
    uint64_t bytes = 0;
    const partition_log* of = nullptr; // outlasts the loan; only compared
    bool follows = false;              // an earlier commit of its log is in flight
    offset end{0};                     // once it is written
    commit_outcome outcome{offset{0}, 0};
  };
  struct share {
    std::vector<request*> requests; // without a log: refused
    bool uses_journal = false;
    size_t written = 0; // of the requests of the journal path
    // -- once it is written ---
    std::vector<request*> to_sync = {};
    std::vector<request*> journalled = {};
    std::vector<journal::entry> entries = {};        // one for each of `journalled`
    std::vector<std::function<void()>> notices = {}; // of the requests that listen for `written`
    bool syncs_apart = false;                        // in a job of its own
  };
  // One per posted job; the destructor of the service waits until there is none.
  class job_count {
  public:
    explicit job_count(const group_commit& service) : service_(service) {
      ++service_.jobs_;
    } // Requires: mutex_ held
    job_count(const job_count&) = delete;
    job_count& operator=(const job_count&) = delete;
    ~job_count() {
      std::lock_guard lock{service_.mutex_};
      --service_.jobs_;
      service_.idle_.notify_all();
    }

  private:
    const group_commit& service_;
  };
  struct round {
    round(const group_commit& service, instant posted_at) : alive(service), posted(posted_at) {}
    job_count alive;
    instant posted;
    std::vector<request> requests;
    std::vector<share> shares;
    size_t frames = 0;
    uint64_t bytes = 0;
    instant journal_began{};
    std::optional<instant> began;         // if it syncs
    bool overlaps = false;                // the next round may be written while this one is synced
    size_t unwritten = 0, unanswered = 0; // shares; under mutex_
  };
  using round_ptr = std::shared_ptr<round>;

  void post_round_if_due();
  void note_waiting(size_t frames, uint64_t bytes);
  [[nodiscard]] bool has_expected_frames() const;
  void expect_frames_after(const round& ended);
  void await_expected_frames(std::unique_lock<std::mutex>& lock);
  void take_waiting(round& current);
  [[nodiscard]] bool journal_pays(size_t logs, uint64_t bytes) const;
  void divide(round& current, bool may_block) const;
  void run_round(const round_ptr& current);
  void write_round(const round_ptr& current);
  void run_share(const round& current, share& part);
  void share_written(const round_ptr& current, share& part);
  void write_to_files(share& part);
  // Goes on with the next request. False if that needs to block, and may not.
  bool write_for_journal(share& part, bool may_block);
  void sync_share(share& part);
  void sync_journal(share& part);
  void note_journalled(share& part, const result<uint64_t>& written, instant began);
  void look_after_buffers();
  void record_last_commit_soon();
  [[nodiscard]] bool is_in_old_journal(const partition_key& key);
  [[nodiscard]] bool may_run_async() const;
  // An exception ends the process, as on the pool: the loop would go on, without any further commit.
  void run_async_round(instant posted) noexcept;
  void start_journal_write(const round_ptr& current) noexcept;
  void journal_write_ended(const round_ptr& current);
  static void return_loans(share& part);
  void answer_share(round& current, share& part);
  void post_deferred_work();
  void trim();
  void trim_if_wanted();
  bool write(request& r);
  bool write_to_memory(request& r);
  void sync(request& r);
  void count_failure();
  void check_space(round& current);
  void probe_soon() const;
  void probe_space() const;

  storage_env& env_;
  const std::string directory_;
  thread_pool& pool_;
  const clock& time_;
  const commit_settings settings_;

  mutable std::mutex mutex_;
  mutable std::condition_variable idle_;
  std::vector<request> waiting_;
  std::unordered_map<const partition_log*, size_t> newest_waiting_; // of each log: its index in waiting_
  uint64_t waiting_bytes_ = 0;
  size_t waiting_frames_ = 0;
  bool has_backlog_ = false;
  bool has_waiting_unsynced_ = false; // a log that is acknowledged before its sync
  instant async_paused_until_{};
  size_t expected_frames_ = 0; // for the next round, until expected_until_
  instant expected_until_{};
  size_t rounds_without_wait_ = 0, wait_backoff_ = 0;
  std::condition_variable arrived_;               // the expected frames
  size_t rounds_ = 0;                             // in flight
  bool writing_ = false;                          // one of them, or it does not overlap
  std::map<const partition_log*, int> in_flight_; // in rounds that overlap
  bool stopping_ = false;
  mutable size_t jobs_ = 0;
  std::multiset<instant> unfinished_; // when the rounds in flight, and a probe of the disk, were posted
  uint64_t rounds_at_probe_ = 0;
  bool is_recording_timed_ = false;
  mutable free_space space_{env_, directory_, time_, settings_.reserve_bytes};
  mutable bool probing_ = false;
  commit_counters counters_;
  std::vector<std::function<void()>> deferred_; // by logs, until their commits are answered
  bool runs_deferred_ = false;
  bool trimming_ = false;
  journal_manifest manifest_{env_, directory_};
  std::unique_ptr<journal> journal_;
  std::shared_ptr<write_behind> buffers_; // null without a writer
  bool buffers_timed_ = false;            // their next write is scheduled

  std::mutex recovery_mutex_;
  journal_recovery recovery_;

  latency_histogram sync_times_;
  latency_histogram write_times_;
};

} // namespace pessoa::persistence
