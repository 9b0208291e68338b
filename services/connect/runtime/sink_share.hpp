// The state that the partitions of a sink share on a worker.
#pragma once

#include "client/worker/key_survey.hpp"
#include "services/connect/runtime/stepping_sink.hpp"
#include "services/connect/runtime/task.hpp"

namespace pessoa::connect {

struct sink_share {
  std::shared_ptr<sink> destination; // for the connector's thread
  batch_limits limits;
  std::map<const task*, size_t> gathering;         // bytes that wait for their batch to fill
  size_t buffered_bytes = 0;                       // those, and the batches in flight
  std::map<client::topic_partition, int64_t> ends; // with -e: where to stop
  std::set<std::string> checked_topics;            // see stored_state
  positions marks;                                 // as the state topic has them
  bool is_judging_input = false;                   // see replaced_input.hpp
  std::map<topic_id, client::key_survey> surveys;  // of the topics that it keeps as tables
  // -- of a stepping sink; see cut_placement.hpp ---
  std::vector<std::string> topics_without_cuts;
  bool is_placement_outdated = false; // a task has found that

  [[nodiscard]] bool is_stepping() const {
    return dynamic_cast<stepping_sink*>(destination.get()) != nullptr;
  }
};

} // namespace pessoa::connect
