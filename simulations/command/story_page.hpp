// The story of one seed as a page of HTML that needs no other file. The same seed gives the same bytes.
#pragma once

#include "simulations/run/run.hpp"

#include <string>

namespace pessoa::sim {

// `replay` is the command that runs the seed again.
std::string story_page(const outcome& of, const std::string& replay);

} // namespace pessoa::sim
