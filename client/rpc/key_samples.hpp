// Asks a table's leaders which partitioners fit its keys. On the loop.
#pragma once

#include "client/core/key_placement.hpp"
#include "client/rpc/engine.hpp"

namespace pessoa::client {

struct sample_round {
  std::vector<key_placement::answer> answers;
  std::optional<error> trouble; // why a partition has given no sample
  bool is_refused = false;      // another round would meet that trouble again
};

// Ends within seconds, also if leaders are silent.
kj::Promise<sample_round> sample_keys(engine& core, const known_topic& table,
                                      const std::vector<key_placement::question>& questions);

} // namespace pessoa::client
