// The part of a task that its operators share: the record in hand, the outbox, the counters and the policy for bad records.
#pragma once

#include "pessoa/streams/settings.hpp"
#include "schema/seams/clock.hpp"
#include "services/streams/core/event_time.hpp"
#include "services/streams/core/plan.hpp"
#include "services/streams/core/provenance.hpp"

namespace pessoa::client {
class split_keys;
} // namespace pessoa::client

namespace pessoa::streams {

inline constexpr std::chrono::milliseconds default_idle_after = std::chrono::seconds{10};

struct task_options {
  std::shared_ptr<const plan> of;
  size_t stage = 0;
  int32_t partition = 0;
  std::vector<int32_t> task_counts; // of each stage
  bad_record_policy on_bad_record = bad_record_policy::stop;
  std::optional<std::chrono::milliseconds> close_when_idle = {};
  std::chrono::milliseconds idle_after = default_idle_after;
  // An empty input is waited for unless it was at its end at most this long before the other's record arrived.
  std::chrono::milliseconds end_validity{0};
  std::chrono::milliseconds wait_after_idle{0};
  std::shared_ptr<client::split_keys> keys = {}; // of the stage; null if it has only repartitions as inputs
};

// A short line, for reports and headers. A decoder's message may quote the record.
std::string shown_reason(std::string_view text);

// The records of one commit, by what became of them.
struct record_counts {
  struct skipped {
    uint64_t count = 0;
    origin last;
  };
  uint64_t read = 0, written = 0, unmatched = 0;
  skipped late, nulls, bad;
  std::string last_bad_reason;
  int64_t last_late_time = 0;  // its record's timestamp, which in a repartition is its event time
  std::string last_late_place; // of its input record, if it has come through a repartition with that
  uint64_t bad_rows = 0;
  std::string last_bad_row;

  void add_to(metrics& totals) const;
};

class task_context {
public:
  explicit task_context(task_options given);

  [[nodiscard]] const streams::stage& stage() const { return options.of->stages[options.stage]; }
  // "topic orders, partition 3, offset 17"
  [[nodiscard]] std::string describe(origin record) const;

  // The last late record of these counts, in terms of the application's inputs.
  [[nodiscard]] std::string describe_late(const record_counts& of) const;

  void count(record_counts::skipped& kind) const { kind = {kind.count + 1, present}; }
  // Applies the policy to the record in hand. Throws task_failure if that is to stop.
  void reject(ec code, std::string reason, error_reason cause);
  // Likewise, for the exception of a source's decoder.
  void reject_undecodable(const std::string& reason);
  // Counts the record in hand as late. Unless the application handles it, it becomes a dead letter.
  void note_late(bool is_handled);
  // Makes the record in hand a dead letter.
  void keep_dropped(const std::string& reason);
  // Of the record in hand, if there is one.
  [[nodiscard]] std::optional<provenance> provenance_for_letters() const;
  // Whether an operator with state can take a record with this key and value. Counts or rejects it otherwise.
  bool admits(const std::optional<std::string_view>& key, const void* value);
  // For each record that is taken in hand. Throws task_failure if it is of a table, and its key is in two partitions.
  void check_table_key() const;
  // Likewise if it is of a stream, for an operator that looks up its key.
  void check_stream_key() const;

  // Records that were written together reach the upstream tasks at different moments. Without this wait, the first task
  // to leave idleness would make the records of the others late.
  [[nodiscard]] bool waits_for_idle_tasks() const {
    return !finishing && woken_at && now - *woken_at < options.wait_after_idle;
  }

  const task_options options;
  instant now{};                   // of the latest feed
  std::optional<instant> woken_at; // the first feed, or the latest mark that ended an input's idleness
  origin present;
  const client::received* original = nullptr; // of `present`; null while windows close
  outbox out;
  record_counts counts;
  std::map<std::string, std::string> warnings; // for the log: the latest of each subject
  size_t state_bytes = 0;                      // changed since the last commit, by estimate
  bool finishing = false;                      // no record can come any more
  bool has_own_time = false;                   // the event time of the record in hand is not its timestamp
  size_t carried_bytes = 0;                    // of the record in hand, in its results for repartitions

private:
  [[nodiscard]] bool is_counted(const record_counts::skipped& kind) const {
    return kind.count > 0 && kind.last.input == present.input && kind.last.offset == present.offset;
  }
  void write_dead_letter(const provenance& record, const std::string& reason);
  void check_key(std::optional<int64_t> stream_time_ms) const;

  std::vector<bool> is_table_; // by input; empty if no keys are checked
};

} // namespace pessoa::streams
