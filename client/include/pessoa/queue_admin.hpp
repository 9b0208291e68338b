// Creates, describes, changes and deletes queues, and puts their dead letters back. docs/reference/queues.md has the settings.
//
// Every function waits for its answer. Errors of all: those of pessoa/admin.hpp.
// Errors of all that name a queue: not_found, invalid_argument (the name is a consumer group's).
#pragma once

#include "pessoa/cluster.hpp"
#include "pessoa/record.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::client {

struct new_queue {
  std::string name;
  std::vector<std::string> topics = {};           // workers may add more
  std::map<std::string, std::string> config = {}; // as for queue_admin::alter()
};

// Numbers of records in one partition, or in all.
struct queue_counts {
  int64_t ready = 0;   // admitted, and not delivered yet
  int64_t delayed = 0; // they wait for another delivery
  int64_t held = 0;
  int64_t dying = 0;     // their dead letters are not written yet
  int64_t dead = 0;      // and not put back
  int64_t expired = 0;   // retention or compaction removed them before they were finished
  int64_t scheduled = 0; // their due time has not come

  [[nodiscard]] int64_t unfinished() const { return ready + delayed + held + dying; }
};

struct queue_partition_description {
  topic_partition at;
  int64_t start = -1; // all records below it are finished; -1: the queue has no position here yet
  int64_t end = -1;   // none from it on has been admitted; likewise
  queue_counts counts = {};
  int64_t log_start = -1, high_watermark = -1; // -1: the leader has not answered
  // Where the queue reads next: `end`, the log start if that is higher, or the place that it would begin at. -1: not known.
  int64_t next = -1;
  // In a topic with index.due: the first time at which a scheduled job is due; those among the records from `next` on; and the jobs
  // below `next` that have become due, and are not admitted yet.
  std::optional<int64_t> next_due_ms = {};
  int64_t scheduled_unread = 0, overdue = 0;
  bool has_counted_jobs = true; // false: the leader's index has not answered

  // The unfinished and the unread records, without scheduled ones: at most, because markers and aborted records have offsets too.
  [[nodiscard]] std::optional<int64_t> lag() const {
    if (next < 0 || high_watermark < 0 || !has_counted_jobs) return std::nullopt;
    const auto unread = high_watermark - next - scheduled_unread;
    return counts.unfinished() + overdue + (unread > 0 ? unread : 0);
  }
};

struct queue_description {
  std::string name;
  std::map<std::string, std::string> config = {};        // every setting with its value in force
  std::map<std::string, std::string> chosen_config = {}; // those that were set, also by create()
  int32_t workers = 0;                                   // the most that one node serves, or Kafka's members
  // In order of topic and partition. Topics that the user may not describe are left out, and counted.
  std::vector<queue_partition_description> partitions = {};
  int32_t hidden_topics = 0;
  // Dead letters need the rights of the login that chose their topic: "User:NAME", "secret", or empty if that is not known.
  std::string letters_chosen_by = {};
  // Empty unless the access rules allow no letters for one of its topics, whose dead jobs then stay dying.
  std::string letter_refusal = {}, letter_remedy = {};

  [[nodiscard]] std::vector<std::string> topics() const;
  [[nodiscard]] queue_counts counts() const;
  [[nodiscard]] std::optional<int64_t> lag() const;         // none: that of a partition is not known
  [[nodiscard]] std::optional<int64_t> next_due_ms() const; // of the scheduled jobs
};

struct expired_letter {
  int64_t letter = -1; // its offset in partition 0 of the dead-letter topic
  topic_partition at;  // of its record
  int64_t offset = -1;
};

struct retry_report {
  std::string letter_topic;
  int64_t retried = 0;
  std::vector<expired_letter> expired = {}; // their records are gone; a later retry does not list them again
  int64_t foreign = 0; // letters of a deleted topic, or of an earlier queue with this name; they are skipped
  int64_t left = 0;    // the queue had no room for them in time, or they were not read: call retry() again
  int64_t deleted = 0; // offsets of the letters' topic that were deleted before the retry had read them
  int64_t discarded = 0; // by discard(), in place of `retried`
};

struct retry_options {
  std::chrono::milliseconds timeout = std::chrono::seconds{30}; // without progress, for room in the queue
  // Called now and then with the report so far. False ends the retry, and `left` has the rest.
  std::function<bool(const retry_report&)> on_progress = {};
};

// The fate of the jobs that a seek forward passes before they are due.
enum class scheduled_jobs : uint8_t { keep, drop };

class queue_admin {
public:
  explicit queue_admin(cluster on) : cluster_(std::move(on)) {}

  // Creates the queue, and its dead-letter topic if that is missing. Returns false if the queue exists; then nothing has changed.
  // Errors: unknown_topic, invalid_config.
  result<bool> create(const new_queue& queue) const;
  // The names, in order.
  result<std::vector<std::string>> list() const;
  result<queue_description> describe(std::string_view name) const;
  // An empty value takes the default, but an empty dead-letter topic means none. One that is missing is created.
  // Error: invalid_config.
  result<void> alter(std::string_view name, const std::map<std::string, std::string>& config) const;

  // These need a queue without workers. Error: invalid_argument, if it has some.
  // The unfinished records of those partitions are forgotten. Dead jobs from the offsets on run again, and no longer count as dead.
  // Error also: unknown_partition.
  result<void> seek(std::string_view name, const std::map<topic_partition, int64_t>& offsets,
                    scheduled_jobs passed = scheduled_jobs::keep) const;
  // Of the jobs that a seek forward passes, this one keeps those that are due after that time, or after now if that is earlier.
  [[nodiscard]] result<void> seek_keeping_jobs(std::string_view name,
                                               const std::map<topic_partition, int64_t>& offsets,
                                               int64_t due_after_ms) const;
  // Deletes the queue with its settings; its dead-letter topic stays. With topics, it only forgets its progress in those.
  result<void> remove(std::string_view name, const std::vector<std::string>& topics = {}) const;

  // Delivers the records of the present dead letters again, from their original offsets and with a new count. Each letter is put
  // back once, however often this is called or interrupted. Error: invalid_config (the queue has no dead-letter topic).
  result<retry_report> retry(std::string_view name, const retry_options& options = {}) const;
  // Gives the dead jobs up: they no longer count as dead, and no retry delivers them. Their letters stay in the dead-letter topic.
  [[nodiscard]] result<retry_report> discard(std::string_view name, const retry_options& options = {}) const;

private:
  cluster cluster_;
};

} // namespace pessoa::client
