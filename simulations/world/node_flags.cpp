#include "simulations/world/node_flags.hpp"

namespace pessoa::sim {

std::map<std::string, std::string> node_flags(const std::string& address, const std::string& join) {
  std::map<std::string, std::string> flags{{"data", "data"},
                                           {"host", address},
                                           {"listen", address + ":18880"},
                                           {"kafka-listen", address + ":9092"},
                                           {"http-listen", address + ":18882"}};
  if (join.empty())
    flags.emplace("new", "on");
  else
    flags.emplace("join", join + ":18881");
  return flags;
}

} // namespace pessoa::sim
