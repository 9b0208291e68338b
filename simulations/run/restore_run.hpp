// A cluster's bucket cuts objects short, loses them, moves to a server without conditional writes, and is hidden from some nodes.
// Then all disks are lost, and a new cluster restores from a bucket that may be incomplete.
#pragma once

#include "simulations/run/run.hpp"

#include <array>

namespace pessoa::sim {

struct restore_promises {
  static constexpr const char* whole = "restores_are_whole";
  static constexpr const char* harmless = "rehearsals_are_harmless";
  static constexpr const char* resumes = "eviction_resumes";
  static constexpr std::array<std::pair<const char*, const char*>, 3> all{{
      {whole, "a restore from the bucket that succeeds has every uploaded record, and one from a whole "
              "archive succeeds"},
      {harmless, "a cluster that rehearses a restore changes nothing in that archive"},
      {resumes, "when the bucket is in order again, every replica evicts what is due"},
  }};
};

// Requires: `what` is concrete, and its loss is all_disks.
outcome run_restore(const scenario& what, uint64_t seed);

} // namespace pessoa::sim
