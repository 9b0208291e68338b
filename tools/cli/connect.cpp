// pessoa connect: runs pessoa-connect with the same arguments. A separate package, so that a node does not need libpq.
#include "tools/cli/command/sibling.hpp"

namespace pessoa::cli {

void add_connect(command root, invocation& inv) {
  add_sibling(root, inv,
              {"connect", "pessoa-connect",
               "Move records between topics and files, PostgreSQL, S3, Elasticsearch or HTTP",
               "pessoa connect is not installed",
               "install the package pessoa-connect; in a source tree, scripts/build pessoa-connect"});
}

} // namespace pessoa::cli
