// The state and the lag of a queue, and the outcome of a retry.
#pragma once

#include "pessoa/queue_admin.hpp"
#include "services/program/json.hpp"

namespace pessoa::reports {

// The unfinished and the unread records.
struct queue_lag {
  std::optional<int64_t> records = {}; // none: a leader has not answered
  bool is_exact = false;               // otherwise at most so many: some were counted by offsets
};

struct queue_report {
  client::queue_description queue;
  std::map<client::topic_partition, queue_lag> lags = {}; // has each of the queue's partitions

  [[nodiscard]] queue_lag lag() const; // of all partitions
};

// By topic: the level at which the queue reads it. Empty: the queue does not say.
std::map<std::string, std::string> isolation_levels(const client::cluster& cluster,
                                                    const client::queue_description& queue);

// Reads the unread records at the queue's isolation level, as far as that is cheap. Records behind an open transaction, and
// those that the user may not read, are counted by offsets. Errors: those of queue_admin::describe().
client::result<queue_report> measure_queue(const client::cluster& cluster, std::string_view name);

// For a command that is about to change a topic: the queues that the user may describe, as far as they answer promptly.
std::vector<client::queue_description> describe_reachable_queues(const client::cluster& cluster);

// {name, topics, hiddenTopics, workers, lag, lagExact, ready, delayed, held, dying, dead, expired, config, chosenConfig,
//  partitions: [{topic, partition, start, next, logStart, logEnd, lag, lagExact, ready, ..., expired}]}; unknown numbers are null.
program::json queue_as_json(const queue_report& report);
// {letterTopic, retried, expired: [{letter, topic, partition, offset}], foreign, left}
program::json retry_as_json(const client::retry_report& report);
program::json discard_as_json(const client::retry_report& report);

} // namespace pessoa::reports
