// All clients of a run's queue: its owner, the writer of its topic, and workers that crash and close.
//
// Each seed draws the queue's settings. Beside transactional producers, the queue reads their topics too.
#pragma once

#include "client/rpc/producer_engine.hpp"
#include "simulations/workload/queue_history.hpp"
#include "simulations/world/client_process.hpp"

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::sim {

class queue_owner;
class queue_worker;

struct queue_clients_options {
  int32_t workers = 1, partitions = 1;
  bool loses_tails = false;                    // as in queue_plan
  bool is_brisk = false;                       // slow clients keep the cost of a run with other workloads low
  transaction_history* transactions = nullptr; // null: the run has none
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

  // No worker crashes or closes any more.
  void calm() { calm_ = true; }
  // The writer stops, and the workers drain the queue.
  void stop();
  // The reason why it has not drained since stop().
  [[nodiscard]] std::optional<std::string> open() const;
  [[nodiscard]] bool has_accepted() const { return history_.has_accepted(); }
  [[nodiscard]] uint64_t acknowledged_records() const { return acknowledged_; }

private:
  program& add_program(const std::string& name);
  void start_workers();
  void disturb();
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
  std::vector<std::unique_ptr<program>> programs_; // the workers', then the owner's
  std::unique_ptr<queue_owner> owner_;
  std::vector<std::unique_ptr<queue_worker>> workers_;
  uint64_t written_ = 0, unanswered_ = 0, acknowledged_ = 0;
  bool calm_ = false, stopped_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

} // namespace pessoa::sim
