// The sites of a cluster, each of which is a rack, and the distance between them. Clients are near every node, whichever rack they name.
#pragma once

#include "simulations/world/timeline.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::sim {

struct site_layout {
  std::vector<std::string> racks = {}; // nodes take them in turn; empty: they have none
  world_time round_trip = 0;           // between nodes of different racks

  // Of the node that was added as the `index`th, from 0. Empty without racks.
  [[nodiscard]] std::string rack_of(size_t index) const {
    return racks.empty() ? std::string{} : racks[index % racks.size()];
  }
  // Adds `rack` and `round-trip`, unless the flags have them.
  void add_flags(size_t index, std::map<std::string, std::string>& flags) const;
  // The rack that the client of that name names in this seed. Some name none.
  [[nodiscard]] std::string rack_of_client(uint64_t seed, std::string_view name) const;
  // Why a cluster of that size cannot have this layout; nullopt: it can.
  [[nodiscard]] std::optional<std::string> objection(size_t nodes) const;
};

} // namespace pessoa::sim
