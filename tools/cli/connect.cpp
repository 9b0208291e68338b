// pessoa run, connect and lake: they run pessoa-connect with the same arguments. A separate package, so that a node does not need libpq.
#include "tools/cli/command/command.hpp"
#include "tools/cli/command/sibling.hpp"

namespace pessoa::cli {

void add_connect(program::command root, program::invocation& inv) {
  add_sibling(root, inv,
              {"run", "pessoa-connect", "Run the sources, queries, sinks and workers of a file",
               "pessoa run is not installed",
               "install the package pessoa-connect; in a source tree, scripts/build pessoa-connect"});
  add_sibling(root, inv,
              {"connect", "pessoa-connect",
               "Move records between topics and files, PostgreSQL, S3, Elasticsearch or HTTP",
               "pessoa connect is not installed",
               "install the package pessoa-connect; in a source tree, scripts/build pessoa-connect"});
  add_sibling(root, inv,
              {"lake", "pessoa-connect", "Keep topics as Iceberg tables for DuckDB, pandas, Spark and Trino",
               "pessoa lake is not installed",
               "install the package pessoa-connect; in a source tree, scripts/build --lake"});
}

} // namespace pessoa::cli
