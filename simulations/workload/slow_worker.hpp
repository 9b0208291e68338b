// The worker of a queue on a compacted topic. It begins late, stays away for seconds, and releases some jobs, which then wait for
// their retry while later records have the same key.
#pragma once

#include "client/rpc/queue_engine.hpp"
#include "simulations/world/client_process.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace pessoa::sim {

class slow_worker {
public:
  static constexpr const char* check = "compaction_waits_for_queues";
  static constexpr const char* about = "every job that was written to a queue's compacted topic is finished";

  slow_worker(client_process& in, std::string topic) : process_(in), topic_(std::move(topic)) {}

  // All inside the loop of the process. `created`: the queue exists.
  void start(const std::function<void()>& created);
  void hurry() { hurries_ = true; }
  void end();

  void note_written(int32_t partition, int64_t offset);
  // A written job that the worker has not accepted.
  [[nodiscard]] std::optional<std::string> open() const;

private:
  using job_place = std::pair<int32_t, int64_t>;

  void begin_work();
  void poll();

  client_process& process_;
  std::string topic_;
  std::shared_ptr<client::queue_engine> engine_;
  std::set<job_place> unfinished_, accepted_;
  bool hurries_ = false, ended_ = false;
};

} // namespace pessoa::sim
