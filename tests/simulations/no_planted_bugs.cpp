// The lists of a simulator that is linked with the product's own objects. In pessoa-sim, plants/list.cmake writes them.
#include "simulations/command/lists.hpp"

namespace pessoa::sim {

const named_list& planted_bugs() {
  static const named_list none;
  return none;
}

const named_list& scenarios_of_plants() { return planted_bugs(); }

} // namespace pessoa::sim
