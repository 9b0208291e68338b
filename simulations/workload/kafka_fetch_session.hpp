// The client's side of a fetch session (KIP-227) with one node: turns full requests into incremental ones.
#pragma once

#include "simulations/workload/kafka_session.hpp"

namespace pessoa::sim {

class kafka_fetch_session {
public:
  // Requires: `request` names all wanted partitions, of topics in `view`. Afterwards it names the changes only,
  // unless it has to open a session.
  void reduce(kafka::fetch_request& request, const kafka_view& view);
  // After a response without an error.
  void advance(int32_t session_id);
  // The next request opens a new session.
  void reset() { epoch_ = 0; }

  [[nodiscard]] bool is_incremental() const { return epoch_ > 0; }
  [[nodiscard]] bool contains(const place& at) const { return partitions_.contains(at); }

private:
  struct cached_partition {
    topic_id topic;
    int64_t offset = 0;
    int32_t leader_epoch = -1, last_epoch = -1;
    friend bool operator==(const cached_partition&, const cached_partition&) = default;
  };

  int32_t id_ = 0, epoch_ = 0;
  std::map<place, cached_partition> partitions_;
};

} // namespace pessoa::sim
