// Transactions and committed reads as Kafka's clients do them, in the old protocol or in version 2 (KIP-890).
//
// In librdkafka's style, which has only the old protocol, a producer may abort while a batch waits for its retry. It then
// purges the batch, keeps its epoch, and gives the same sequence to its next batch for that partition.
#pragma once

#include "simulations/workload/kafka_cluster.hpp"
#include "simulations/workload/kafka_style.hpp"
#include "simulations/workload/transaction_writer.hpp"

namespace pessoa::sim {

class kafka_transactions final : public transaction_client {
public:
  // Inside the loop.
  kafka_transactions(program& in, const history& past, transaction_history& transactions,
                     kafka_session_options session, const transaction_writer_options& writer, bool version_2);

  void start_instance(std::function<void()> started) override;
  void read_counter(std::function<void(int64_t)> take) override;
  void run(planned_transaction& plan, next_step next) override;

private:
  enum class coordinator : int8_t { group = 0, transaction = 1 };
  using addressee = std::variant<place, coordinator>;
  template <class Request>
  using answer_taker = std::function<void(int16_t code, const kafka_answer_of<Request>&, bool repeated)>;

  // Repeats the request until its error is final, or until `gives_up`, which is asked before each retry, returns true.
  template <class Request>
  void ask(const addressee& to, const Request& request, answer_taker<Request> take,
           const std::function<bool()>& gives_up = {}, bool repeated = false);
  kafka_session* session_of(const addressee& to);
  void find_coordinator(coordinator kind);
  template <class Request>
  Request request_with_identity() const;

  void init(bool recover, const next_step& next);
  void set_identity(int64_t producer, int16_t epoch);
  void add_partition(planned_transaction& plan, size_t index, const next_step& next);
  void produce(planned_transaction& plan, size_t index, const next_step& next);
  bool abort_instead_of_retry(planned_transaction& plan, const place& at, const next_step& next);
  void abort_and_bump_epoch(const next_step& next);
  void add_group(planned_transaction& plan, const next_step& next);
  void send_offset(planned_transaction& plan, const next_step& next);
  void finish(planned_transaction& plan, const next_step& next);

  program& program_;
  transaction_history& history_;
  const transaction_writer_options options_;
  const bool version_2_;
  const bool like_librdkafka_;
  seeded_random decisions_;
  const world_time backoff_mean_;
  kafka_cluster cluster_;
  std::map<coordinator, host_port> coordinators_;
  batch_identity identity_;
  std::map<place, int32_t> sequences_;
};

// Reads each fetch response twice, as Java's consumer does and as librdkafka does. The history judges both results.
class kafka_committed_reader {
public:
  // Inside the loop.
  kafka_committed_reader(program& in, const history& past, transaction_history& transactions,
                         kafka_session_options session, int32_t partitions, bool asks_uncommitted);

private:
  void fetch(const place& at, int64_t from);
  int64_t take(const place& at, int64_t from, const kafka::fetch_response::topic::partition& answer);

  program& program_;
  const history& past_;
  transaction_history& history_;
  kafka_cluster cluster_;
  bool asks_uncommitted_;
};

} // namespace pessoa::sim
