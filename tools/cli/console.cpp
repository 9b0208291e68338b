// pessoa console and pessoa registry: run pessoa-console with the same arguments. A separate program, so that a node does not link it.
#include "tools/cli/command/command.hpp"
#include "tools/cli/command/sibling.hpp"

namespace pessoa::cli {

void add_console(program::command root, program::invocation& inv) {
  const std::string remedy =
      "install the package pessoa again; in a source tree, scripts/build pessoa-console";
  add_sibling(root, inv,
              {"console", "pessoa-console", "Serve the web console and the HTTP API",
               "pessoa console is not installed", remedy});
  add_sibling(root, inv,
              {"registry", "pessoa-console", "Serve the schema registry, with Confluent's REST API",
               "pessoa registry is not installed", remedy});
}

} // namespace pessoa::cli
