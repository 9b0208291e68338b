// The story of one seed as text. The same seed gives the same bytes.
#pragma once

#include "simulations/run/run.hpp"

#include <string>

namespace pessoa::sim {

struct story_options {
  bool whole = false;  // else a failed seed shows its faults and last events, and a passed one nothing
  bool probes = false; // the probes that the seed has reached
};

// `replay` is the command that runs the seed again.
std::string story(const outcome& of, const std::string& replay, story_options options = {});

} // namespace pessoa::sim
