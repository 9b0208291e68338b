// pessoa console: runs pessoa-console with the same arguments. A separate program, so that a node does not link it.
#include "tools/cli/command/sibling.hpp"

namespace pessoa::cli {

void add_console(command root, invocation& inv) {
  add_sibling(root, inv,
              {"console", "pessoa-console", "Serve the web console and the HTTP API",
               "pessoa console is not installed",
               "install the package pessoa again; in a source tree, scripts/build pessoa-console"});
}

} // namespace pessoa::cli
