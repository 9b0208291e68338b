// The times of links between sites.
#pragma once

#include "node/peer/peer_limits.hpp"

namespace pessoa::node {

// Each lost packet costs a round trip, and a few of them in a row must not fence a node.
[[nodiscard]] inline peer_limits peer_limits_for(duration round_trip) {
  peer_limits out;
  for (auto* wait : {&out.liveness.lease, &out.liveness.half_open, &out.data_silence_max,
                     &out.connect_deadline, &out.handshake_deadline})
    *wait += 4 * round_trip;
  return out;
}

} // namespace pessoa::node
