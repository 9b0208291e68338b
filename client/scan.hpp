// Reads ranges of offsets to their ends, and reports what it has left out. Not installed.
//
// A scan joins no group, whatever the settings say. It returns no record from outside its ranges, and wakes when a position moves,
// also over offsets without records. It is a handle for one thread; only stop() may be called from another.
#pragma once

#include "pessoa/consumer.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::client {

using partition_ranges = std::map<topic_partition, offset_range>;
using cancel_check = std::function<bool()>;

// A consumer without a group member. It has the cluster's settings, with these changes.
result<consumer> create_lone_consumer(const cluster& on,
                                      const std::map<std::string, std::string>& changes = {});

struct readable_logs {
  std::vector<offset_range> ranges; // in the order of the partitions
  std::vector<omission> blocked;    // by open transactions; none with read_uncommitted
};
// At the isolation level of the cluster's settings. Errors: those of consumer::offsets_of().
result<readable_logs> find_readable_logs(const cluster& on, const std::vector<topic_partition>& partitions);

// A reader whose ranges are empty fetches nothing, and so would not learn that it may not read. Error also: topic_denied.
result<void> check_right_to_read(const cluster& on, const std::vector<topic_partition>& partitions);

bool is_compacted(const topic_info& topic);

enum class on_open_transaction {
  wait, // the end is the high watermark
  stop, // the end is the last stable offset, and the rest is an omission
};
// Retention or DeleteRecords has removed the next record.
enum class on_deleted {
  fail, // with offset_out_of_range
  skip, // to the oldest record; the skipped offsets are an omission
};
// Compaction may remove an unread record in favour of one beyond the end, and then its key is missing.
enum class on_compaction {
  ignore,
  read_past, // until no key is missing; it fails with offset_out_of_range if it has missed a tombstone
  fail,      // with offset_out_of_range; otherwise as read_past
};

struct scan_options {
  on_deleted deleted; // it has no default, so that each reader chooses
  on_compaction compaction = on_compaction::ignore;
  // Changes to the cluster's settings. These suit short ranges.
  std::map<std::string, std::string> settings = {
      {"fetch.min.bytes", "1"}, {"fetch.max.wait.ms", "50"}, {"max.poll.records", "10000"}};
  // For next() and its users: how long no position may move, by default "default.api.timeout.ms".
  std::optional<std::chrono::milliseconds> patience = {};
  cancel_check is_cancelled = {};
};

// In offsets, of ranges that have a start and an end.
struct scan_progress {
  int64_t read = 0, wanted = 0;
};

class scan {
public:
  // As the start of a range: the oldest record at the time of the first fetch.
  static constexpr int64_t log_start = -1;
  static constexpr int64_t no_end = INT64_MAX;

  // Error: invalid_config.
  static result<scan> open(const cluster& on, scan_options options);

  // -- what to read; fetching begins with the next poll. Errors: unknown_topic, unknown_topic_id, unknown_partition ---
  // Replaces the ranges of these partitions. An open transaction within a range holds the scan up.
  result<void> add(const partition_ranges& ranges);
  // Moves the ends of these partitions to their present ends. A new partition begins at its present start.
  result<void> add_to_end(const std::vector<topic_partition>& partitions, on_open_transaction choice);
  // Gives up the rest of a range.
  void finish(const topic_partition& at);
  void pause(const topic_partition& at, bool paused);

  // -- reading ---
  // Returns as soon as there are records or the scan is done, at the latest after `wait` or stop(). Errors: those of consumer::poll().
  result<records> poll(std::chrono::milliseconds wait);
  // Empty only if the scan is done. Errors also: timed_out, shutting_down (cancelled).
  result<records> next();
  // Reads to the ends. `visitor` returns false to give up the rest of the record's partition.
  result<void> visit(const std::function<result<bool>(const topic_partition&, const received&)>& visitor);
  result<void> for_each(const std::function<result<void>(const received&)>& visitor);
  // Ends a poll() that waits.
  void stop();

  // -- how far the returned records reach ---
  [[nodiscard]] bool is_done() const;
  [[nodiscard]] bool is_done(const topic_partition& at) const;
  // Requires: the partition has a range.
  [[nodiscard]] int64_t position(const topic_partition& at) const;
  [[nodiscard]] const partition_ranges& ranges() const;
  [[nodiscard]] scan_progress progress() const;
  // Since the last call.
  std::vector<omission> take_omissions();
  // Asks for the unread offsets that open transactions hold back.
  [[nodiscard]] result<std::vector<omission>> find_blocked() const;
  // For questions about offsets and troubles.
  [[nodiscard]] const consumer& source() const;

private:
  struct state;
  explicit scan(std::shared_ptr<state> shared) : state_(std::move(shared)) {}
  std::shared_ptr<state> state_;
};

} // namespace pessoa::client
