// The decision behind `pessoa recover`: one survivor becomes the only voter, and lost nodes are given up. It is
// the only decision that may lose acknowledged records (docs/operating.md).
#pragma once

#include "protocol/metadata/metadata_image.hpp"

#include <set>

namespace pessoa::protocol {

// The lost voters may have committed changes that the survivor lacks. Terms and epochs skip this many numbers, so
// that none is used twice.
inline constexpr int32_t recovery_epoch_gap = 1000;

struct recovery_plan {
  metadata_records records; // one proposal
  std::set<node_id> lost;
  size_t complete = 0;              // partitions with a surviving replica that was in sync or eligible
  std::vector<std::string> behind;  // "TOPIC[N]": the surviving replicas may lack acknowledged records
  std::vector<std::string> emptied; // no replica survives, so the partition begins again
};

// `image` has all records of the survivor's log, committed or not. In a cluster of up to three nodes, an empty
// `lost` means all others. Error: invalid_argument, with the remedy.
result<recovery_plan> plan_recovery(const metadata_image& image, const voters_changed& voters,
                                    node_id survivor, std::set<node_id> lost);

// Ends the reports of a recovery and of lost records.
metadata_records acknowledge_recovery(const metadata_image& image);

} // namespace pessoa::protocol
