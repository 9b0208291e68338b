// The state behind the handle of a consumer. Not installed.
#pragma once

#include "client/cluster_state.hpp"
#include "client/core/scan_plan.hpp"
#include "client/rpc/consumer_engine.hpp"
#include "client/rpc/transaction_calls.hpp"
#include "client/scan.hpp"
#include "client/table_completion.hpp"
#include "pessoa/consumer.hpp"

#include <atomic>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>

namespace pessoa::client {

class hand_out;

// Error: unknown_partition.
result<void> check_partition(const known_topic& topic, const topic_partition& at);

struct consumer::state : std::enable_shared_from_this<consumer::state> {
  state(std::shared_ptr<cluster::state> c, std::shared_ptr<consumer_engine> e,
        std::shared_ptr<group_engine> g)
      : home(std::move(c)), core(std::move(e)), group(std::move(g)) {}
  // Without `may_join`, the consumer has no group, whatever the settings say.
  static result<consumer> create(const cluster& on, const settings& changes, bool may_join);
  ~state();
  void end();
  // False: `failure` says why a range-for loop has nothing to walk through.
  bool begin_loop();
  // Without a group. Error: the program counts on begin_at(), since it has not placed every partition itself.
  result<void> check_lone_beginning();

  // Asks for the topic now, and keeps its metadata up to date.
  [[nodiscard]] result<known_topic> find_topic(const std::string& name) const;
  // If `stable`, the ends are the last stable offsets, else the high watermarks.
  [[nodiscard]] result<std::vector<offset_range>> find_offsets(const std::vector<topic_partition>& partitions,
                                                               bool stable) const;
  // As find_readable_logs().
  [[nodiscard]] result<readable_logs> find_readable(const std::vector<topic_partition>& partitions) const;

  // As consumer::poll(). If `is_bounded`, it keeps within `ends`, and does not wait once it has reached them.
  result<records> poll(duration timeout, bool is_bounded);
  // The same inside a loop: an earlier stop() still counts.
  result<records> next_batch(duration timeout, bool is_bounded);
  // The engine's take(), followed by report_gaps().
  result<records> take();
  // Calls the program's function of on_gap(), and logs.
  void report_gaps();
  void report_gap(const offset_gap& gap) const;

  // -- in a group; the polling thread, between two batches ---
  // Takes up and gives up what the group decided, and commits what is due. Error: there is no way on in the group.
  result<void> tend();
  result<void> keep_alive();
  // A program that stops at the end of the log must not take an offset of lost records for that end.
  result<void> check_position(const topic_partition& at);
  // Of these partitions, as far as poll() returned them and a loop has come.
  [[nodiscard]] std::vector<group_position> positions(const std::vector<topic_partition>& of) const;
  [[nodiscard]] std::vector<topic_partition> shared() const;
  // The first record of each partition that poll() returned and the program has not processed.
  using first_unread = std::map<topic_partition, int64_t>;
  [[nodiscard]] first_unread unread() const;
  [[nodiscard]] std::vector<group_position> positions(const std::vector<topic_partition>& of,
                                                      const first_unread& rest_of) const;

  // -- in transactions; the polling thread ---
  result<transaction_offsets> offsets_for_transaction();
  // For any thread: fails once the member has lost a partition, or if it has lost records that it had returned.
  [[nodiscard]] std::function<result<void>()> ownership_check() const;
  void offsets_saved();
  result<void> rewind();

  // A batch was taken whole; `ends` says where each of its partitions went on. The records that the program
  // has not seen are read again, unless the program has said otherwise since.
  using places = std::map<topic_partition, std::optional<int64_t>>;
  void add_ends(const records& batch, places& ends) const;
  void read_again(const first_unread& unread, const places& ends) const;

  // -- until_end() and scans ---
  // Sets `ends` to those of the assigned partitions, after open transactions have ended. False: that wait was cancelled.
  result<bool> note_ends(const cancel_check& is_cancelled);
  // The loop of until_end() has returned all its records.
  [[nodiscard]] bool is_at_ends() const { return ends.is_done() && completion.is_complete(); }
  // Fails at a missed tombstone, and moves the ends that compaction has outdated if it `may_block`.
  result<void> follow_compaction(bool may_block);
  void collect_missed_deletions();
  // The records within `ends`. A partition with later records goes back to the first of them, and is paused until release_overrun().
  records cut_at_ends(records batch);
  // Tells `ends` the positions.
  void follow_positions();
  void release_overrun();

  std::shared_ptr<cluster::state> home;
  std::shared_ptr<consumer_engine> core;
  std::shared_ptr<group_engine> group; // null: the program says what to read
  std::atomic<bool> stopped{false};
  std::mutex stopping; // the program may destroy the consumer as soon as stop() has ended its loop
  std::optional<client::error> failure;
  std::weak_ptr<in_hand> in_loop;       // what a range-for loop walks through
  hand_out* processing = nullptr;       // what process() hands out
  std::set<topic_partition> overrun;    // paused by until_end(), not by the program
  scan_plan ends;                       // of the last until_end(), or of the scan
  table_completion completion;          // of the last until_end()
  bool is_scan = false;                 // a partition is paused at its end, until the scan resumes it
  std::vector<missed_deletions> missed; // the certain ones, for a reader that ends
  std::function<void(const offset_gap&)> gap_handler;
  bool logs_gaps = true;
  std::mutex seeking;
  std::set<topic_partition> sought; // by the program, since it has assigned them

  std::deque<group_change> changes;          // of the group, not yet carried out
  std::deque<group_position> arriving;       // their offsets are still to be found
  std::map<topic_partition, topic_id> parts; // that the group gave to this member
  std::set<topic_partition> unchecked;       // placed by the group, and not seen by check_position()
  std::set<topic_partition> begun;           // the group has no offset for them yet
  // Offset and epoch, as far as this member has said.
  std::map<topic_partition, std::pair<int64_t, int32_t>> committed;
  std::function<result<int64_t>(const topic_partition&)> beginning;
  instant next_commit{};
  consumer::backlog backlog;
  first_unread last_backlog; // at the last keep_alive()

private:
  void collect_returned();
  void note_loss(const std::vector<topic_partition>& partitions);
  void note_member(const std::string& id);

  std::string member;                // the id under which `parts` were assigned
  std::set<topic_partition> unsaved; // records were returned since their offsets last went into a transaction
  first_unread first_returned;       // since the partition was assigned
  bool lost_unsaved = false;         // others may read such records again; until rewind()
  std::shared_ptr<std::atomic<uint64_t>> losses = std::make_shared<std::atomic<uint64_t>>(0);

  result<void> apply_group_changes();
  // The first unprocessed records of partitions that the member gives up.
  first_unread release(const std::vector<topic_partition>& partitions);
  void forget(const std::vector<topic_partition>& partitions);
  std::optional<client::error> drop_recreated();
  result<void> take_up();
  void give_up(const group_change& change);
  void commit_if_due();
};

} // namespace pessoa::client
