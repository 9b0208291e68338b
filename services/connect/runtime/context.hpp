// What the tasks of one connector share on a worker.
#pragma once

#include "client/worker/record_writer.hpp"
#include "client/worker/topic_access.hpp"
#include "services/connect/runtime/stored_state.hpp"

namespace pessoa::connect {

using client::pending;
using client::routine;

// The connector's thread: it runs calls in order, and destroys them there.
class call_queue {
public:
  virtual ~call_queue() = default;
  virtual void post(std::function<void()> call) = 0;
};

struct worker_options {
  std::shared_ptr<const definition> of;
  client::client_config client;
  std::function<void(const std::string&)> log;
  size_t memory_bytes = 64 << 20;
  bool ends_when_caught_up = false;
  std::chrono::milliseconds commit_interval{100};
  client::backoff_policy backoff{std::chrono::milliseconds{100}, std::chrono::seconds{30}};
  std::function<std::string(std::string)> with_path = std::identity{}; // completes the commands in a remedy
};

// Since the worker's start. Records count when they are stored.
struct record_counts {
  uint64_t written = 0, filtered = 0, bad = 0;
  std::string last_bad; // its origin and the reason
};

struct metrics {
  record_counts records;
  uint64_t failures = 0, commits = 0;      // the latter of sources
  std::map<std::string, int64_t> counters; // that a sink reports
  // -- now ---
  uint64_t tasks = 0, blocked_tasks = 0, retrying_tasks = 0;
  std::map<std::string, int64_t> gauges; // summed over the tasks
};

// The largest record that a worker's producers take.
inline constexpr size_t record_bytes_max = 16 << 20;

// Exceptions of a connector become errors.
template <class Call>
auto without_exceptions(const Call& call) -> decltype(call()) {
  try {
    return call();
  } catch (const std::exception& e) {
    return unavailable(std::string{"the connector has thrown: "} + e.what());
  }
}

struct context {
  worker_options options;
  client::cluster_access& cluster;
  client::group_engine& group;
  call_queue& calls;
  client::record_writer writer{cluster};
  client::known_topic state_topic = {};
  metrics totals = {};
  std::optional<instant> bad_logged_at = {};
  std::set<std::string> warned = {};

  [[nodiscard]] const definition& of() const { return *options.of; }

  // `work` runs on the connector's thread, perhaps after the caller has gone: it must own what it uses.
  template <class T>
  pending<T> call(std::function<result<T>()> work) {
    pending<T> answer;
    calls.post([work = std::move(work), give = cluster.giver_of(answer)] { give(without_exceptions(work)); });
    return answer;
  }
  // The object is destroyed on the connector's thread.
  void release(std::shared_ptr<void> object) {
    calls.post([object = std::move(object)] {});
  }

  void count(const record_counts& stored);
  // Logs each warning once, and adds the counts to the metrics.
  void report(const sink_events& events);
  // The record as it came, with its origin and the reason in headers.
  [[nodiscard]] static client::record dead_letter(client::record bad, const std::string& origin,
                                                  const std::string& reason);
  // The error that stops a task at a bad record.
  [[nodiscard]] static error stopped_at(const std::string& origin, const std::string& reason);
};

} // namespace pessoa::connect
