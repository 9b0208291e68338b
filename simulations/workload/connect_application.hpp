// Connectors in a run: the real workers, and systems in memory.
#pragma once

#include "simulations/workload/memory_connectors.hpp"
#include "simulations/workload/worker_hosts.hpp"

namespace pessoa::sim {

class connect_application {
public:
  static constexpr const char* complete = "connectors_catch_up";
  static constexpr const char* complete_about =
      "no failure ends a connector's worker, and after the faults all records arrive without a wait for a "
      "transaction's timeout";

  connect_application(world& of, client_settings_source settings, int32_t workers, int32_t partitions)
      : world_(of), settings_(std::move(settings)), worker_count_(workers), systems_(of, partitions) {}

  // The source's state topic is created beforehand, with segments so small that it is compacted.
  static std::string topic() { return connect::state_topic_of(memory_systems::source_name); }
  static std::map<std::string, std::string> topic_settings() {
    return {{"cleanup.policy", "compact"},
            {"segment.bytes", "16384"},
            {"min.cleanable.dirty.ratio", "0.1"},
            {"message.timestamp.after.max.ms", std::to_string(INT64_MAX)}};
  }

  void start();
  // The logs end, and the workers are left in peace.
  void stop();
  // The part that has not finished since stop().
  [[nodiscard]] std::optional<std::string> open() const;
  void end() { workers_.reset(); }
  [[nodiscard]] uint64_t committed_records() const { return systems_.arrived(); }

private:
  void await_completion(world_time deadline);

  world& world_;
  client_settings_source settings_;
  int32_t worker_count_;
  memory_systems systems_;
  std::optional<worker_hosts> workers_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

} // namespace pessoa::sim
