// All clients of a run's queue: its owner, the writer of its topic, Kafka's workers and ours, which crash and close, and a client that
// retries the dead letters.
//
// Each seed draws the queue's settings. Beside transactional producers, the queue reads their topics too.
#pragma once

#include "client/rpc/producer_engine.hpp"
#include "simulations/workload/queue_history.hpp"
#include "simulations/workload/worker_hosts.hpp"
#include "simulations/world/client_process.hpp"

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::sim {

class native_queue_worker;
class queue_owner;
class queue_retrier;
class queue_worker;

struct queue_clients_options {
  int32_t workers = 1, partitions = 1;
  bool loses_tails = false;                    // as in queue_plan
  bool is_brisk = false;                       // slow clients keep the cost of a run with other workloads low
  transaction_history* transactions = nullptr; // null: the run has none
  client_settings_source settings;
};

class queue_clients {
public:
  // `writer` is a process of the C++ client. The caller owns it, and ends it before this goes.
  queue_clients(world& of, const history& past, client_process& writer, const queue_clients_options& options);
  queue_clients(const queue_clients&) = delete;
  queue_clients& operator=(const queue_clients&) = delete;
  ~queue_clients();

  // Changes the drawn settings of a topic, if it is one of the queue's own.
  static void adjust_topic(const std::string& name, std::map<std::string, std::string>& settings);

  // No client crashes or closes any more, and no further letters are retried.
  void calm();
  // The writer stops, and the workers drain the queue.
  void stop();
  // The reason why it has not drained since stop().
  [[nodiscard]] std::optional<std::string> open() const;
  [[nodiscard]] bool has_accepted() const { return history_.has_accepted(); }
  [[nodiscard]] uint64_t acknowledged_records() const { return acknowledged_; }

private:
  struct native_host {
    std::string name;
    machine* on = nullptr;
    std::unique_ptr<native_queue_worker> worker;
  };

  machine& add_machine();
  program& add_program(const std::string& name);
  void start_workers();
  void start_native(native_host& at);
  void start_retrier(machine& on);
  void disturb();
  void disturb_kafka(size_t index, bool crashes);
  void disturb_native(native_host& at, bool crashes);
  void watch_after_retries();
  void later(world_time span, std::function<void()> work);
  void start_writer();
  void write();
  void write_one();

  world& world_;
  const history& past_;
  const queue_clients_options options_;
  queue_history history_;
  client_process& writer_;
  std::shared_ptr<client::producer_engine> producer_;
  std::vector<std::unique_ptr<program>> programs_; // those of Kafka's workers, then the owner's
  std::unique_ptr<queue_owner> owner_;
  std::vector<std::unique_ptr<queue_worker>> workers_;
  std::vector<native_host> natives_;
  std::unique_ptr<queue_retrier> retrier_;
  size_t machines_ = 0;
  uint64_t written_ = 0, unanswered_ = 0, acknowledged_ = 0;
  bool calm_ = false, stopped_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

} // namespace pessoa::sim
