// pessoa streams: runs pessoa-streams with the same arguments. A separate program, so that a node does not link SQLite.
#include "tools/cli/command/sibling.hpp"

namespace pessoa::cli {

void add_streams(command root, invocation& inv) {
  add_sibling(root, inv,
              {"streams", "pessoa-streams", "Filter, aggregate and window JSON records, exactly once",
               "pessoa streams is not installed",
               "install the package pessoa again; in a source tree, scripts/build pessoa-streams"});
}

} // namespace pessoa::cli
