// All transactional producers of a run, their readers, and the last look at their topics.
#pragma once

#include "simulations/workload/kafka_transactions.hpp"
#include "simulations/workload/native_transactions.hpp"

namespace pessoa::sim {

struct transaction_clients_options {
  int32_t native = 0, kafka_old = 0, kafka_version_2 = 0; // producers, each with its own id
  int32_t partitions = 1;
  // Makes a process of the C++ client with these settings. The caller owns it, and ends it before end().
  std::function<client_process&(const std::string& name, std::map<std::string, std::string> settings)>
      add_process;
  bool reads_uncommitted = false; // Kafka's reader asks for that, and must get committed records all the same
};

class transaction_clients {
public:
  static constexpr world_time timeout_max = 12 * second;
  static constexpr world_time open_max =
      timeout_max + 15 * second; // of an abandoned transaction, without faults

  transaction_clients(world& of, history& past, transaction_clients_options options)
      : world_(of), past_(past), history_(of, past), options_(std::move(options)) {}

  void start();
  void stop();
  // The producer that has not finished since stop().
  [[nodiscard]] std::optional<std::string> open() const;
  void end();
  [[nodiscard]] uint64_t committed_records() const { return history_.committed_records(); }
  [[nodiscard]] transaction_history& transactions() { return history_; }
  // The kinds of producers that have committed, by their names in a scenario. Before end().
  [[nodiscard]] std::set<std::string> kinds_that_committed() const;
  // Inside the loop of `in`, which ends before end() is called again.
  void look(client_process& in, std::function<void()> done);

private:
  enum class protocol { native, kafka_old, kafka_version_2 };
  void add_writer(protocol speaks, const transaction_writer_options& writer);
  program& add_program(const std::string& name);
  kafka_session_options draw_session();
  void read_counters(client_process& in, size_t index, const std::function<void()>& done);

  world& world_;
  history& past_;
  transaction_history history_;
  const transaction_clients_options options_;
  std::vector<std::string> ids_;
  std::vector<std::unique_ptr<program>> programs_;
  std::vector<std::unique_ptr<transaction_writer>> writers_;
  std::vector<protocol> protocols_; // of the writers
  std::unique_ptr<committed_reader> reader_;
  std::unique_ptr<kafka_committed_reader> kafka_reader_;
  std::map<std::string, int64_t> counters_;
};

} // namespace pessoa::sim
