// The records of two copies of a partition, read from the disks of their nodes.
#pragma once

#include "persistence/log/frame.hpp"
#include "schema/ids.hpp"
#include "simulations/world/world.hpp"

#include <optional>
#include <string>

namespace pessoa::sim {

// Visits the frames of the segments in `directory`, each up to its first damage.
using frame_taker = std::function<void(const persistence::frame_view& frame, byte_view batch)>;
void each_frame(const node_place& node, const std::string& directory, const partition_key& key,
                const frame_taker& take);
// The same for a replica, and then the frames behind them that only the journal has.
void each_frame(const node_place& node, const partition_key& key, const frame_taker& take);

// For a folder below `topics/` or `set-aside/`; nullopt for a temporary one.
std::optional<partition_key> partition_of_folder(const std::string& name);
// Visits the batches of the replicas and tails that the node has set aside.
void each_set_aside_batch(const node_place& node,
                          const std::function<void(const partition_key&, const batch_header&)>& take);

// As the replica's `state` file has them; 0 if that cannot be read.
struct replica_starts {
  offset log_start{0}, local_start{0};
};
replica_starts starts_on_disk(const node_place& node, const partition_key& key);
// Where the replica's segments end, or the frames behind them in the journal.
offset end_on_disk(const node_place& node, const partition_key& key);
// As the replica has saved it; 0 if that cannot be read.
offset high_watermark_on_disk(const node_place& node, const partition_key& key);

// Where the copies differ below `end`, in words; nullopt: nowhere.
[[nodiscard]] std::optional<std::string> difference(const partition_key& key, const node_place& one,
                                                    const node_place& other, offset end);
// Of a topic that is compacted, of which each copy takes old records away at its own times: whether the newest value of each key
// lies at the same offset.
[[nodiscard]] std::optional<std::string> difference_of_values(const partition_key& key, const node_place& one,
                                                              const node_place& other, offset end);

} // namespace pessoa::sim
