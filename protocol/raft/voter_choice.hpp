// Chooses the voters on the metadata log. An odd number: 1 up to two nodes, 3 from three, 5 from seven. Five become
// three when fewer than five nodes remain; three become one only when nodes are removed.
#pragma once

#include "protocol/metadata/metadata_image.hpp"

#include <map>
#include <optional>
#include <set>
#include <vector>

namespace pessoa::protocol {

struct voter_candidates {
  std::vector<voter>
      ready; // registered, heard by the leader, and with the whole committed log on disk; the leader too
  std::vector<voter> gone;         // not heard for so long that another one should take the place
  std::set<node_id> leaving = {};  // being removed: they get no vote
  std::set<node_id> released = {}; // of those, the ones without replicas: they give up theirs
  size_t voters_max = 5;
  std::map<node_id, std::string> racks = {};
  node_id controller{-1}; // it keeps its vote when votes are spread over racks
};

// Fills in all but `ready` and `gone`, and puts first in `ready` the nodes that have taken the address of a lost one.
void complete_from(const metadata_image& image, voter_candidates& candidates);

// The voters that should take over from `now`, by one joint change; nullopt when they are right as they are, or when too few
// nodes are ready. Those that vote and are not gone stay, and new ones come from other racks, else in the order of `ready`.
// A vote also moves to a rack that has two fewer, so that no site holds a majority without need. The living are a majority
// of old and new.
[[nodiscard]] std::optional<std::vector<voter>> better_voters(const std::vector<voter>& now,
                                                              const voter_candidates& candidates);

} // namespace pessoa::protocol
