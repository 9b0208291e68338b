// The story of a world as text.
#pragma once

#include "simulations/world/story.hpp"

namespace pessoa::testkit {

// "3.002"
std::string seconds_text(sim::world_time time);

// The events since `began`, with times counted from there. Leaves out replication and internal topics.
std::string story_text(const sim::story_log& story, sim::world_time began);

} // namespace pessoa::testkit
