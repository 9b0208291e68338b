// The inputs and outputs of a queue's dispatcher, apart from the requests of workers.
#pragma once

#include "protocol/partition/requests.hpp"
#include "protocol/queue/letter_rights.hpp"
#include "protocol/queue/open_records.hpp"
#include "protocol/queue/queue_memory.hpp"
#include "schema/records/queue_messages.hpp"

#include <variant>

namespace pessoa::protocol {

// The cluster, as far as the dispatcher's node has heard of it. It does not change within a call.
class queue_cluster {
public:
  struct leadership {
    queue_error error = queue_error::none; // if this node does not lead the partition
    leader_epoch epoch = no_epoch;
    int32_t topic_partitions = 0;
  };
  virtual ~queue_cluster() = default;
  [[nodiscard]] virtual metadata_index index() const = 0;
  [[nodiscard]] virtual leadership find(const partition_key& partition) const = 0;
  [[nodiscard]] virtual offset log_start(const partition_key& partition) const = 0; // 0: not known
  [[nodiscard]] virtual std::string name_of(const topic_id& topic) const = 0;       // empty: there is none
  [[nodiscard]] virtual bool has_due_times(const topic_id& /*topic*/) const { return false; } // index.due
  [[nodiscard]] virtual bool serves_committed_only(const topic_id& /*topic*/) const { return false; }
  [[nodiscard]] virtual const access_state& access() const = 0;
  [[nodiscard]] virtual int32_t feature_level() const = 0;
  // Errors: unknown_topic, invalid_config.
  [[nodiscard]] virtual result<topic_id> dead_letter_target(const std::string& name) const = 0;
};

// -- tasks. Each gets exactly one outcome, an error at the latest ---

// To the queue's coordinator, or the leader of a dead-letter topic. Outcome: a peer::queue_answer.
struct call_node {
  peer::queue_request what;
};
// Outcome: an offset; no_offset if there is none.
struct find_position {
  enum class place : uint8_t { start, end, time, epoch_end } at = place::end; // `end` confirms the leadership
  timestamp time = no_timestamp;
  leader_epoch epoch = no_epoch;
};
// Outcome: batches_read.
struct read_from_log {
  offset from{0};
  bool committed = false;
  bool waits = false;                     // for new records
  size_t bytes_max = 0;                   // the first batch may be larger
  std::shared_ptr<memory_account> memory; // charged before the read, which fails while it is full
};
// Outcome: a producer_id.
struct allocate_producer {};
// Outcome: std::monostate.
struct create_letter_topic {
  std::string name;
};

// The index answers list_due_jobs with due_jobs, and count_jobs with job_counts_by_time.

struct batches_read {
  bytes batches;                // of a committed read, with gaps in place of aborted ones
  std::shared_ptr<void> charge; // of queue_memory::batches
};

struct queue_task {
  uint64_t id = 0;
  std::optional<partition_key> partition; // for which it runs; nullopt: a store or a report
  std::variant<call_node, find_position, read_from_log, allocate_producer, list_due_jobs, count_jobs,
               create_letter_topic>
      what;
};
using task_value = std::variant<peer::queue_answer, offset, batches_read, producer_id, due_jobs,
                                job_counts_by_time, std::monostate>;
using task_outcome = result<task_value>;

struct queue_effects {
  std::vector<partition_key> watch; // before the tasks: their leaders' ends are to be reported
  std::vector<queue_task> tasks;
  std::vector<std::pair<request_id, worker_answer>> answers;
};

// The state that the parts of one dispatcher share.
struct queue_context {
  std::string group;
  const queue_cluster& cluster;
  queue_memory memory;
  queue_config config = {};
  letter_chooser chooser = {};
  queue_events events = {};
  queue_effects effects = {};
  instant now = {};
  timestamp wall = no_timestamp;
  uint64_t last_task = 0;
  size_t partitions = 0; // that the dispatcher has in memory

  uint64_t start_task(const std::optional<partition_key>& partition, decltype(queue_task::what) what) {
    effects.tasks.push_back({++last_task, partition, std::move(what)});
    return last_task;
  }
};

// Null: it is an error, or another kind of answer.
template <class Answer>
const Answer* answer_in(const task_outcome& outcome) {
  return outcome ? std::get_if<Answer>(std::get_if<peer::queue_answer>(&*outcome)) : nullptr;
}

} // namespace pessoa::protocol
