// A stream application in a run: its input, its workers, and the comparison of its committed results with a batch computation.
#pragma once

#include "client/rpc/consumer_engine.hpp"
#include "client/rpc/producer_engine.hpp"
#include "simulations/workload/stream_model.hpp"
#include "simulations/workload/worker_hosts.hpp"

namespace pessoa::sim {

class stream_application {
public:
  static constexpr const char* exact = "stream_results_are_exact";
  static constexpr const char* exact_about =
      "the committed results of a stream application equal a batch computation over its input";
  static constexpr const char* complete = "stream_results_come";
  static constexpr const char* complete_about =
      "after the faults, all results come without a wait for a transaction's timeout";
  static constexpr const char* keep_running = "stream_workers_keep_running";
  static constexpr const char* keep_running_about =
      "no failure of a node or of another worker stops a stream worker";

  stream_application(world& of, client_settings_source settings, int32_t workers, int32_t partitions);
  ~stream_application();

  // The topics that must exist before start(), and their settings.
  static std::vector<std::string> topics();
  static std::optional<std::map<std::string, std::string>> topic_settings(const std::string& topic);

  void start();
  // The input ends, and the workers are left in peace.
  void stop();
  // The part that has not finished since stop().
  [[nodiscard]] std::optional<std::string> open() const;
  void end();
  [[nodiscard]] uint64_t committed_records() const { return results_read_; }

private:
  struct input_partition {
    std::string topic;
    int32_t partition;
    int64_t clock = 0; // of event time
    int64_t speed;
  };

  void start_workers();
  void write();
  bool append(const input_partition& to, std::string_view key, int64_t time);
  void assign(size_t topic);
  void read();
  [[nodiscard]] bool has_all_input() const;
  // Fails the world for a result that is wrong; returns one that is missing.
  std::optional<std::string> compare();

  world& world_;
  client_settings_source settings_;
  int32_t worker_count_, partitions_;
  bool backlog_ = false;
  std::unique_ptr<client_process> process_;
  std::shared_ptr<client::producer_engine> writer_;
  std::shared_ptr<client::consumer_engine> reader_;
  std::optional<worker_hosts> workers_;

  std::vector<input_partition> inputs_;
  size_t written_ = 0, unanswered_ = 0;
  std::vector<std::pair<client::topic_partition, topic_id>> assigned_;
  stream_records input_;
  stream_results results_;
  std::optional<stream_results> expected_;
  uint64_t results_read_ = 0;
  std::optional<std::string> missing_ = "the input";
  std::optional<world_time> calm_since_, stopped_at_;
};

} // namespace pessoa::sim
