// Chooses the voters on the metadata log. An odd number: 1 up to two nodes, 3 from three, 5 from seven.
#pragma once

#include "schema/records/metadata_records.hpp"

#include <optional>
#include <vector>

namespace pessoa::protocol {

struct voter_candidates {
  std::vector<voter>
      ready; // registered, heard by the leader, and with the whole committed log on disk; the leader too
  std::vector<voter> gone; // not heard for so long that another one should take the place
};

// The voters that should take over from `now`, by one joint change; nullopt when they are right as they are, or when too few
// nodes are ready. Those that vote and are not gone stay. The living are a majority of old and new.
[[nodiscard]] std::optional<std::vector<voter>> better_voters(const std::vector<voter>& now,
                                                              const voter_candidates& candidates);

} // namespace pessoa::protocol
