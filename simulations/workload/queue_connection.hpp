// The parts that the Kafka clients of a queue share: the way to its coordinator, and the records of an answer.
#pragma once

#include "simulations/workload/kafka_cluster.hpp"
#include "simulations/workload/queue_history.hpp"

#include <optional>
#include <vector>

namespace pessoa::sim {

// With versions that know topic ids.
kafka_session_options draw_queue_session(world& of, std::vector<std::string> topics);

class queue_coordinator {
public:
  queue_coordinator(program& in, kafka_cluster& cluster) : program_(in), cluster_(cluster) {}

  // Null while the coordinator is unknown or not connected; the call then starts a search.
  kafka_session* session();
  void forget() { address_.reset(); }
  // Whether the error means that the coordinator is elsewhere, or not ready.
  static bool is_retriable(int16_t code);

private:
  void search();

  program& program_;
  kafka_cluster& cluster_;
  std::optional<host_port> address_;
  size_t searches_ = 0;
};

struct fetched_job {
  int64_t offset = 0;
  int32_t epoch = 0; // of its batch
  dead_letter record;
};

// Errors: the bytes are not whole, valid batches of records.
result<std::vector<fetched_job>> read_fetched_jobs(byte_view batches);

} // namespace pessoa::sim
