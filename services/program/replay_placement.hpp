// The partitions of records that were exported from one topic as JSON, and are written to another.
#pragma once

#include "pessoa/cluster.hpp"

#include <optional>

namespace pessoa::program {

class replay_placement {
public:
  replay_placement(client::cluster cluster, client::topic_info target)
      : cluster_(std::move(cluster)), target_(std::move(target)) {}

  // None: the producer chooses. `of`: the partitions of the exported topic, or 0 if the export does not tell.
  std::optional<int32_t> place(int32_t partition, int32_t of, bool has_key);

private:
  bool has_own_partitioner();

  client::cluster cluster_;
  client::topic_info target_;
  std::optional<bool> has_own_partitioner_; // before the replay
};

} // namespace pessoa::program
