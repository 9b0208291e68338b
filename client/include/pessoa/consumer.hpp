// Reads records: of partitions that the program names, or of those that it gets as a member of a group.
//
//   auto consumer = pessoa::client::consumer::create(*cluster);
//   consumer->assign("orders").value();                       // all its partitions
//   for (const auto& record : consumer->until_end()) use(record);
//
//   settings.set("group.id", "billing").value();              // shares topics with all that say the same
//   auto member = pessoa::client::consumer::create(*cluster, settings);
//   member->subscribe({"orders"}).value();
//   for (const auto& record : member->follow()) use(record);  // until stop()
//   member->drain().value();                                  // commits, and lets the others take over
//
// Promises: records of a partition come in order of offset, each once, from the position on. Compaction leaves
// out the records that it has removed. A consumer without a position begins at the oldest record. If retention or
// DeleteRecords removes the record at the position, reading fails until a seek, unless "auto.offset.reset" says where
// to go on; each such jump is reported (see on_gap()). Fetching goes ahead of poll(), bounded by "fetch.max.bytes" over
// all partitions. Reading continues by itself when leaders move and nodes restart.
//
// A consumer is for one thread; only stop() may be called from another (or from a signal's thread, not its
// handler).
#pragma once

#include "pessoa/cluster.hpp"
#include "pessoa/record.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::client {

// The records below `end` and from `start` on can be read.
struct offset_range {
  int64_t start = 0;
  int64_t end =
      0; // one past the last readable record: with read_committed, where the oldest open transaction begins
};

// The offsets from `from` up to, but without, `to` were skipped, because the log no longer had the first of them.
struct offset_gap {
  topic_partition at;
  int64_t from = 0;
  int64_t to = 0; // where reading goes on
  friend bool operator==(const offset_gap&, const offset_gap&) = default;
};
// "skipped 5 offsets of orders-0 (3 to 7), because offset 3 was deleted before it was read"
std::string gap_message(const offset_gap& gap);

enum class omission_cause : uint8_t {
  open_transaction, // it held the offsets back; they can be read when it has ended
  deleted, // the first was deleted before it was read, and "auto.offset.reset" has skipped the others
};
// Offsets that a loop to the end has left out.
struct omission {
  topic_partition at;
  offset_range missing;
  omission_cause cause = omission_cause::open_transaction;
};
std::string omission_message(const omission& left_out);

class hand_out;

class consumer {
public:
  // Takes the consumer's part of the settings. Error: invalid_config.
  static result<consumer> create(const cluster& cluster, const settings& settings);
  static result<consumer> create(const cluster& cluster);

  // -- what to read ---
  // Replaces the assignment. New partitions begin where "auto.offset.reset" says, until a seek says
  // otherwise; kept ones keep their position. Errors: unknown_topic, unknown_partition (then nothing has
  // changed), timed_out.
  result<void> assign(std::vector<topic_partition> partitions);
  result<void> assign(std::string_view topic); // every partition it has now
  [[nodiscard]] std::vector<topic_partition> assignment() const;

  // A paused partition keeps its position and what was fetched for it; poll() leaves it out.
  result<void> pause(const std::vector<topic_partition>& partitions);
  result<void> resume(const std::vector<topic_partition>& partitions);

  // -- in a group ("group.id"): the members share the partitions of their topics, and take over those of a failed member ---
  // The records of a poll() count as processed at the next poll(), and each record of a loop when the loop goes on. The offsets of
  // processed records are committed every "auto.commit.interval.ms", before a partition is given up, and by drain(). So after a
  // crash some records may come twice, and none is skipped. With "enable.auto.commit" = false only commit() commits.
  //
  // A rebalance takes effect between two batches; partitions that stay are read without a pause. A consumer that does not
  // poll for "max.poll.interval.ms" loses its partitions until it polls again.
  //
  // If a topic is deleted, poll() reports it and the member's offsets for it are discarded. A member that polls on reads a
  // new topic of the same name from its start.

  // Replaces the topics. Errors: invalid_argument (no group), unknown_topic.
  result<void> subscribe(std::vector<std::string> topics);
  // All topics whose whole name matches this regular expression (ECMAScript), also those that come later.
  result<void> subscribe_matching(std::string_view pattern);
  // Says where to begin in a partition for which the group has committed nothing, instead of "auto.offset.reset". Called by
  // poll() and loops.
  void begin_at(std::function<result<int64_t>(const topic_partition&)> place);
  // The group has let this member in, and assignment() says what it has, which may be nothing.
  [[nodiscard]] bool in_group() const;
  // As admin::describe_group() lists it; empty before the member is in the group.
  [[nodiscard]] std::string member_id() const;
  // Stores how far this member has come, the record that a loop is at included. Errors: invalid_argument (some partitions are
  // read by others by now), timed_out.
  result<void> commit();
  // After an aborted transaction: goes back to the group's committed offsets, and waits for open transactions that have
  // some. A loop drops the rest of its batch. Errors: invalid_argument (no group, or inside process()), timed_out.
  result<void> rewind();
  // Commits as poll() would, leaves the group, which takes over at once, and closes. stop() ends a loop and keeps the place.
  // Without it the others wait for "session.timeout.ms".
  result<void> drain(std::chrono::milliseconds timeout = std::chrono::seconds{30});

  // A program that passes records on, to a pipe for example, still has unprocessed ones at its next poll(). Commits stop at
  // the first of them. Both functions are called on the polling thread.
  struct backlog {
    using offsets = std::map<topic_partition, int64_t>; // of the first unprocessed record, where there is one
    std::function<offsets()> unprocessed;
    // The member gives these partitions up: the program drops their records, and returns where those began.
    std::function<offsets(const std::vector<topic_partition>&)> release;
  };
  void set_backlog(backlog functions);
  // Instead of poll(), while the program has no room for records: takes part in rebalances, and commits. It counts as a poll
  // for "max.poll.interval.ms" only if the backlog has changed or is empty. Errors: those of poll().
  result<void> keep_alive();

  // -- where to read: the error of all is invalid_argument for a partition that is not assigned ---
  // An offset is checked by the node when it is read. Start, end and time are looked up by the cluster soon after the
  // call; position() waits until they are found.
  result<void> seek(const topic_partition& at, int64_t offset);
  result<void> seek_to_start(const topic_partition& at);
  result<void> seek_to_end(const topic_partition& at);
  // The first record not older than this; the end when there is none.
  result<void> seek_to_time(const topic_partition& at, int64_t timestamp_ms);
  result<void> seek_to_start(); // all assigned
  result<void> seek_to_end();
  result<void> seek_to_time(int64_t timestamp_ms);
  // The offset of the next record that poll() returns. Asks the cluster when "auto.offset.reset" or a seek
  // still has to be resolved.
  result<int64_t> position(const topic_partition& at);

  // -- questions about any partition, assigned or not ---
  result<offset_range> offsets(const topic_partition& at) const;
  // Of many at once, in their order: their leaders are asked side by side.
  result<std::vector<offset_range>> offsets_of(const std::vector<topic_partition>& partitions) const;
  // Offset of the first record not older than this; nullopt when there is none.
  result<std::optional<int64_t>> offset_at_time(const topic_partition& at, int64_t timestamp_ms) const;
  result<std::vector<std::optional<int64_t>>> offsets_at_time(const std::vector<topic_partition>& partitions,
                                                              int64_t timestamp_ms) const;

  // -- reading ---
  // Waits up to `timeout` for records, returns up to "max.poll.records" of them as soon as there are any. An
  // empty batch is no error: nothing came. After an error of one partition the others go on with the next
  // call. Errors: offset_out_of_range (the next record was deleted), corrupt_message and invalid_record
  // (a batch that is damaged: the position stays; the message names the offset), unknown_topic_id (deleted),
  // denied, shutting_down. Passing troubles (leader moved, node gone) are no errors: they are retried;
  // troubles() tells them.
  result<records> poll(std::chrono::milliseconds timeout);

  // Is called when "auto.offset.reset" has made the consumer skip offsets: by poll(), process(), loops and drain(), on their
  // thread, before the program gets a record from behind the gap. It may call stop(), and must not throw. Each gap is also
  // logged to the standard error stream, unless `logs` is false.
  void on_gap(std::function<void(const offset_gap&)> report, bool logs = true);

  // Ends a poll() that waits, process() and range-for loops. Until the next of them begins.
  void stop();

  // Why fetches failed lately, newest last, at most last_causes_max; empty when all goes well. For progress
  // messages.
  [[nodiscard]] std::vector<std::string> troubles() const;

  // -- records for other threads ---
  // A record that the program processes in its own time. Copies are the same task, and keep the record's bytes alive.
  class task {
  public:
    const received& operator*() const;
    const received* operator->() const { return &**this; }
    // The record is processed. From any thread, in any order; a repetition does nothing.
    void done() const;

  private:
    friend class hand_out;
    struct record_in_hand;
    explicit task(std::shared_ptr<record_in_hand> shared) : shared_(std::move(shared)) {}
    std::shared_ptr<record_in_hand> shared_;
  };
  // Calls `take` with each record, on this thread, while fewer than `credit` of them are in hand; each done() gives one back.
  // Commits reach up to the first record of a partition that is not done. A partition that moves to another member is given up
  // when its records in hand are done.
  //
  // Returns after stop(), when all that is in hand is done. Errors: those of poll(); invalid_argument (a task went without
  // done(): its record is the next to be read); timed_out (no task was done for "max.poll.interval.ms").
  result<void> process(size_t credit, const std::function<void(task)>& take);

  // -- range-for: a loop that is left early has seen the record that it was at; the next one goes on behind it ---
  struct state;
  struct in_hand { // a batch that a loop walks through
    in_hand() = default;
    in_hand(const in_hand&) = delete;
    in_hand& operator=(const in_hand&) = delete;
    ~in_hand();
    records batch;
    size_t index = 0;
    std::map<topic_partition, std::optional<int64_t>> ends; // where each partition went on
    std::weak_ptr<state> of;
  };
  class iterator {
  public:
    using value_type = received;
    using reference = const received&;
    using pointer = const received*;
    using difference_type = std::ptrdiff_t;
    using iterator_category = std::input_iterator_tag;

    reference operator*() const { return hand_->batch[hand_->index]; }
    pointer operator->() const { return &hand_->batch[hand_->index]; }
    iterator& operator++();
    void operator++(int) { ++*this; }
    friend bool operator==(const iterator& a, const iterator& b) { return a.from_ == b.from_; }

  private:
    friend class consumer;
    void fill();
    consumer* from_ = nullptr; // null: the end
    bool bounded_ = false;
    std::shared_ptr<in_hand> hand_;
  };
  class range {
  public:
    [[nodiscard]] iterator begin() const { return begin_; }
    [[nodiscard]] iterator end() const { return {}; }

  private:
    friend class consumer;
    iterator begin_;
  };
  // Follows for ever: the loop ends with stop() or an error, which error() then has.
  [[nodiscard]] range follow();
  // Ends where the assigned partitions end at the time of the call (or with stop() or an error). It first waits for the transactions
  // that are open in them. Errors also: timed_out (one has outlasted "default.api.timeout.ms"), invalid_transaction_state (a
  // producer of this connection has kept it open for 3 s).
  [[nodiscard]] range until_end();
  // The offsets that "auto.offset.reset" has made the last until_end() skip.
  [[nodiscard]] const std::vector<omission>& omissions() const;
  // The error that ended the last loop; none when it ended as it should.
  [[nodiscard]] const std::optional<client::error>& error() const;

  // Ends it. The group notices the end of a member that has not called drain() only after "session.timeout.ms".
  void close();

  explicit consumer(std::shared_ptr<state> s) : state_(std::move(s)) {}
  [[nodiscard]] const std::shared_ptr<state>& internals() const { return state_; }

private:
  std::shared_ptr<state> state_;
};

} // namespace pessoa::client
