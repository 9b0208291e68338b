// The partitions of records that were exported from one topic as JSON, and are written to another.
#pragma once

#include "client/core/split_keys.hpp"
#include "pessoa/cluster.hpp"

#include <map>
#include <optional>

namespace pessoa::program {

class replay_placement {
public:
  replay_placement(client::cluster cluster, client::topic_info target);

  // None: the producer chooses. `of`: the partitions of the exported topic, or 0 if the export does not tell.
  std::optional<int32_t> place(int32_t partition, int32_t of, bool has_key);
  // For each exported record with a key, also one that is skipped. A table that got a key from two partitions into one would
  // hide that its records have no order. `is_moved`: the caller chooses another partition than place() does.
  client::result<void> check_key(const client::split_keys::keyed_record& record, int32_t of,
                                 bool is_moved = false);

private:
  bool has_own_partitioner();

  client::cluster cluster_;
  client::topic_info target_;
  bool is_table_;
  std::optional<bool> has_own_partitioner_;    // before the replay
  std::map<int32_t, client::split_keys> keys_; // by `of`, because a wider copy of a table has other places
};

} // namespace pessoa::program
