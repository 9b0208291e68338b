// Runs a seeded history, which returns the rule that it saw broken, or an empty text.
#pragma once

#include "simulations/plants/plants.hpp"

#include <string>

namespace pessoa::test {

// The first broken rule with its seed. Empty: all seeds pass.
template <class History>
std::string first_broken_rule(History history, const std::string& plant = {}) {
  constexpr uint32_t seeds = 100;
  plants::active() = plant;
  std::string out;
  for (uint32_t seed = 1; seed <= seeds && out.empty(); ++seed)
    if (const std::string broken = history(seed); !broken.empty())
      out = broken + ", seed " + std::to_string(seed);
  plants::active().clear();
  return out;
}

} // namespace pessoa::test
