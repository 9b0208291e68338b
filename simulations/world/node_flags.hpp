// The settings that every simulated node has.
#pragma once

#include "node/settings/settings.hpp"

#include <map>
#include <string>

namespace pessoa::sim {

// Its directory and listeners. It joins the node at the address `join`; if that is empty, it begins a cluster.
std::map<std::string, std::string> node_flags(const std::string& address, const std::string& join);

// A default of "as many as the machine has" is another number on another machine, so a seed must not use it.
inline bool depends_on_machine(const node::setting_info& setting) {
  return !setting.tiny.empty() && setting.default_text == "0";
}

} // namespace pessoa::sim
