// Finds the topics into which MirrorMaker 2 has copied records, by the source offsets that it keeps in the cluster.
#pragma once

#include "pessoa/cluster.hpp"

#include <map>

namespace pessoa::registry {

// The alias of the source cluster, by topic. Offsets that cannot be read are left out. It blocks.
std::map<std::string, std::string> find_mirror_maker_copies(const client::cluster& cluster);

} // namespace pessoa::registry
