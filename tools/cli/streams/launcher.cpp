// pessoa streams and pessoa sql: run pessoa-streams with the same arguments. A separate program, so that a node does not
// link their workers.
#include "tools/cli/command/command.hpp"
#include "tools/cli/command/sibling.hpp"

namespace pessoa::cli {

void add_streams(program::command root, program::invocation& inv) {
  constexpr const char* remedy =
      "install the package pessoa again; in a source tree, scripts/build pessoa-streams";
  add_sibling(root, inv,
              {"sql", "pessoa-streams", "Query topics with SQL, once or continuously",
               "pessoa sql is not installed", remedy});
  add_sibling(root, inv,
              {"streams", "pessoa-streams",
               "List, describe, reset and delete continuous queries and stream applications",
               "pessoa streams is not installed", remedy});
}

} // namespace pessoa::cli
