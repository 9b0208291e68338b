// The settings and metrics of a worker. Those of the client, such as session.timeout.ms, come with its cluster.
#pragma once

#include "pessoa/error.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace pessoa::streams {

// Since the worker's start. Records count when their transaction has committed.
struct metrics {
  uint64_t records_read = 0;
  uint64_t records_written = 0; // to output topics
  uint64_t late_records = 0;
  uint64_t null_records = 0; // skipped for a null key or value
  uint64_t bad_records = 0;  // skipped, or sent to the dead-letter topic
  uint64_t commits = 0;
  uint64_t task_restarts = 0; // after a commit or an opening that failed
  uint64_t restored_records = 0;
  // -- now ---
  uint64_t tasks = 0;
  uint64_t running_tasks = 0; // the others are opening or restoring
  uint64_t lag =
      0; // offsets of the running tasks' inputs that are not processed yet, and rows that await a refresh

  // -- of tables, since the worker's start ---
  uint64_t withdrawn_results = 0; // times that a group's result could no longer be computed
  uint64_t bad_rows =
      0; // times that a stored row has turned bad; bad_records has those that were bad at once
  // -- of tables, now, in the running tasks; these are stored, so they outlast a restart ---
  uint64_t missing_results = 0; // groups whose result is withdrawn
  uint64_t missing_rows = 0;    // rows that are left out as bad, at once or later

  uint64_t unmatched_records = 0; // since the worker's start; see read_options::is_unmatched
};

// In Prometheus's text format.
std::string to_prometheus(const metrics& values, std::string_view application);

enum class bad_record_policy : uint8_t { stop, skip, dead_letter };

struct settings {
  std::chrono::milliseconds commit_interval{100};            // commit.interval.ms
  size_t memory_bytes = 64 << 20;                            // memory.bytes: all buffers and caches together
  bad_record_policy on_bad_record = bad_record_policy::stop; // on.bad.record: stop, skip or dead-letter
  std::optional<std::chrono::milliseconds> close_when_idle = {}; // close.when.idle.ms
  std::string state_dir = {};           // state.dir; default $XDG_STATE_HOME/pessoa/streams
  std::optional<int32_t> replicas = {}; // replication.factor, of the topics that it creates

  // Both are called on the thread of run(). Without `log`, notices go to stderr.
  std::function<void(const std::string&)> log = {};
  std::function<void(const metrics&)> on_metrics = {}; // once a second, and at the end

  // wait.after.idle.ms: after a start, and when input resumes, idle tasks hold event time back for this long
  std::chrono::milliseconds wait_after_idle{0};

  // Says what the application computes. The worker stores it in the cluster, where describe() finds it.
  std::string statement = {};
  // Gets the outcome with which the worker is ending, and returns the one to store: an error with another remedy, or the
  // error for which the program has requested the stop. It is called on the thread of run(), whose result it does not change.
  std::function<client::result<void>(const client::result<void>&)> explain_end = {};

  // By the names above. Error: invalid_config.
  client::result<void> set(std::string_view key, std::string_view value);
};

} // namespace pessoa::streams
