// pessoa simulate: runs pessoa-sim with the same arguments. A separate program, because planted bugs must not be in the product.
#include "tools/cli/command/command.hpp"
#include "tools/cli/command/sibling.hpp"

namespace pessoa::cli {

void add_simulate(program::command root, program::invocation& inv) {
  add_sibling(root, inv,
              {"simulate", "pessoa-sim",
               "Run nodes and clients in virtual time, under faults drawn from a seed",
               "the simulator is not installed",
               "apt install ./pessoa-testkit_*.deb, which scripts/package makes; in a source tree, "
               "scripts/build pessoa-sim"});
}

} // namespace pessoa::cli
