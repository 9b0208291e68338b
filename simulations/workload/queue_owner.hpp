// The client that creates a queue with its settings, and in the end watches it drain: it asks the coordinator for the
// progress, reads the source topic and the dead letters, and has the history judge them.
#pragma once

#include "simulations/workload/queue_connection.hpp"

#include <functional>
#include <map>
#include <optional>
#include <string>

namespace pessoa::sim {

class queue_owner {
public:
  // Inside the loop of `in`, which outlives it. `created` is called once, inside that loop.
  queue_owner(program& in, const history& past, queue_history& jobs, int32_t partitions,
              std::function<void()> created);

  // No more records are produced, and no more faults strike. Inside the loop.
  void watch();
  // The reason why the queue does not count as drained, at the last look.
  [[nodiscard]] const std::optional<std::string>& open() const { return open_; }

private:
  void create();
  void look();
  void look_later(std::string why);
  void read_logs(std::map<place, int64_t>::iterator log);
  bool take_log(const place& at, const kafka::fetch_response::topic::partition& got);
  void judge();

  program& program_;
  queue_history& history_;
  kafka_cluster cluster_;
  queue_coordinator coordinator_{program_, cluster_};
  std::function<void()> created_;
  std::map<place, int64_t> read_;   // the next offsets of the source topic and the letters
  std::map<place, int64_t> starts_; // the queue has finished all below them
  std::optional<std::string> open_ = "the queue has not been created";
  world_time watched_since_ = 0;
};

} // namespace pessoa::sim
