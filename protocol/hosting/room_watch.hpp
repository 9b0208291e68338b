// Decides when a node with a bucket evicts records ahead of their time, and of which logs.
// docs/internals/protocols/replication.md
//
// Space is short below a tenth of the disk, or below four reserves. Each round closes segments and creates objects. So the
// next one is due when much of the remaining space has been written, and otherwise after a pause that doubles: other files
// may keep a disk short for ever.
#pragma once

#include "schema/ids.hpp"
#include "schema/seams/clock.hpp"

#include <optional>
#include <vector>

namespace pessoa::protocol {

struct disk_space {
  uint64_t total_bytes = 0, free_bytes = 0, reserve_bytes = 0;
  bool refusing = false; // the last write was refused for lack of space
};

class room_watch {
public:
  // The missing bytes, if a round is due. It then counts as begun.
  std::optional<uint64_t> check(const disk_space& space, instant now);
  [[nodiscard]] bool is_short() const { return last_round_.has_value(); }

private:
  std::optional<instant> last_round_; // none while there is room
  duration pause_{0};
  uint64_t most_free_ = 0; // since that round
};

struct log_size {
  partition_key key;
  uint64_t bytes = 0;
};

// The largest logs, until their sum covers the shortage.
std::vector<partition_key> logs_to_evict(std::vector<log_size> logs, uint64_t shortage);

} // namespace pessoa::protocol
