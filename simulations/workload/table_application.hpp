// A continuous query over tables in a run: its input, its workers and their outages, and the checks of its committed results.
#pragma once

#include "simulations/workload/worker_hosts.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::sim {

class table_application {
public:
  static constexpr const char* exact = "table_results_are_exact";
  static constexpr const char* exact_about = "after the faults, the results of a query over tables equal a "
                                             "plain computation over their present rows";
  static constexpr const char* paired = "retractions_match_additions";
  static constexpr const char* paired_about =
      "a group loses only rows that it has, and gets a row again only after it has lost it";
  static constexpr const char* steady = "updates_keep_the_count";
  static constexpr const char* steady_about =
      "while only amounts change, no reader sees another count, a tombstone or an earlier amount";
  static constexpr const char* keep_running = "table_workers_keep_running";
  static constexpr const char* keep_running_about =
      "neither a failure nor a missed deletion stops a worker of a query over tables";

  // `span`: how long the load lasts.
  table_application(world& of, client_settings_source settings, int32_t workers, int32_t partitions,
                    world_time span);
  ~table_application();

  // The topics that must exist before start(), and their settings.
  static std::vector<std::string> topics();
  static std::optional<std::map<std::string, std::string>> topic_settings(const std::string& topic);

  void start();
  // The input ends, and the workers are left in peace.
  void stop();
  // The part that has not finished since stop().
  [[nodiscard]] std::optional<std::string> open() const;
  void end();
  [[nodiscard]] bool has_changed_statement() const;
  // Acknowledged changes of the orders, and results that were read.
  [[nodiscard]] uint64_t committed_records() const { return changes_stored_ + results_read_; }

private:
  class session; // from start() to end()

  world& world_;
  client_settings_source settings_;
  int32_t worker_count_, partitions_;
  world_time span_;
  uint64_t changes_stored_ = 0, results_read_ = 0;
  std::unique_ptr<session> session_;
};

} // namespace pessoa::sim
