// A program that runs transactions under one id: it commits most, aborts some, and now and then begins anew as after a crash.
#pragma once

#include "simulations/workload/transaction_history.hpp"
#include "simulations/world/program.hpp"

#include <functional>
#include <memory>

namespace pessoa::sim {

// One client's way to run transactions. Each call repeats its requests until it has a result; all inside the program's loop.
class transaction_client {
public:
  using next_step = std::function<void(bool usable)>; // false: a new instance has to start

  transaction_client() = default;
  transaction_client(const transaction_client&) = delete;
  transaction_client& operator=(const transaction_client&) = delete;
  virtual ~transaction_client() = default;

  virtual void start_instance(std::function<void()> started) = 0;
  virtual void read_counter(std::function<void(int64_t)> take) = 0;
  // Tells the history what it learns.
  virtual void run(planned_transaction& plan, next_step next) = 0;
};

struct transaction_writer_options {
  std::string id;
  int32_t partitions = 1;
  world_time timeout = 10 * second;
  bool rival = false; // of another writer with this id: starts rarely, and not after stop()
};

class transaction_writer {
public:
  transaction_writer(program& in, transaction_history& past, transaction_writer_options options,
                     std::unique_ptr<transaction_client> client)
      : program_(in), history_(past), options_(std::move(options)), client_(std::move(client)) {}

  void start(); // inside the loop
  // It commits one more transaction, and may then leave one open.
  void stop() { stopped_ = true; }
  [[nodiscard]] bool finished() const { return finished_; }
  [[nodiscard]] bool has_committed() const { return has_committed_; }
  [[nodiscard]] const std::string& id() const { return options_.id; }

private:
  void start_instance();
  void go_on();
  void run(std::optional<int64_t> counter);
  planned_transaction& plan(std::optional<int64_t> counter);

  program& program_;
  transaction_history& history_;
  const transaction_writer_options options_;
  std::unique_ptr<transaction_client> client_;
  bool stopped_ = false, committed_after_stop_ = false, finished_ = false, has_committed_ = false;
};

} // namespace pessoa::sim
