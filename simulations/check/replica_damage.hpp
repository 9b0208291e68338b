// The bits that were flipped in single replicas. A replica counts as damaged for as long as its disk has the flipped
// bit; only the checks that read this one copy leave it out.
#pragma once

#include "simulations/world/world.hpp"

#include <optional>
#include <string>
#include <vector>

namespace pessoa::sim {

class replica_damage {
public:
  static constexpr const char* name = "damage_is_repaired";
  static constexpr const char* about = "a damaged replica is replaced with a copy of an intact one";

  // Flips a bit in one of the node's batches below `committed_end`, and returns the file. It spares the newer half of
  // the log, where damage may pass for a torn write. nullopt: there is no such batch.
  std::optional<std::string> strike(node_place& node, const partition_key& key, offset committed_end,
                                    random_source& random);

  [[nodiscard]] bool has(const node_place& node, const partition_key& key) const;
  // A file whose damaged batch still belongs to its log, in words; nullopt: none.
  [[nodiscard]] std::optional<std::string> unrepaired() const;

private:
  struct flip {
    const node_place* node;
    partition_key key;
    offset base; // of the batch
    std::string path;
    std::vector<uint8_t> head; // of the file, up to and including the damaged byte

    [[nodiscard]] bool remains() const;
  };

  std::vector<flip> flips_;
};

} // namespace pessoa::sim
