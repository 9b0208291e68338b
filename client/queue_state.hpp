// A queue as its coordinator stores it: plain values for retries and backups. Not installed.
#pragma once

#include "pessoa/queue_admin.hpp"
#include "schema/records/queue_progress.hpp"

namespace pessoa::client {

struct stored_queue_topic {
  topic_id id;
  int32_t first_partitions = 0; // when the queue first used it; later ones begin at their start
  std::map<int32_t, queue_progress> progress = {}; // of the partitions that have a position
};

struct stored_queue {
  queue_description described;
  std::map<std::string, stored_queue_topic> topics = {}; // by name
  int64_t created = 0; // tells it from earlier queues of its name; 0: from before feature level 6
  bool seek_revives_letters = false; // false: its coordinator runs release 0.6
};

// Errors: those of queue_admin::describe(). `described` has no log bounds.
result<stored_queue> read_stored_queue(const cluster& on, const std::string& name);

// Whether restore_queue() would be allowed to create it with these settings. Nothing changes.
result<void> check_queue_creation(const cluster& on, const std::string& name,
                                  const std::map<std::string, std::string>& config);

// Sets the progress of a queue in these topics, whose ids are this cluster's, as are those of the retry marks. The node makes held
// records ready, and drops the epochs and the letters under way. Creates a missing queue with `config`, but not its dead-letter
// topic; one that exists keeps its settings, and the result is false. It may be repeated. Errors: those of queue_admin::seek().
result<bool> restore_queue(const cluster& on, const std::string& name,
                           const std::map<std::string, std::string>& config,
                           const std::map<std::string, stored_queue_topic>& topics);

} // namespace pessoa::client
