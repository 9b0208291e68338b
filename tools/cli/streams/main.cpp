// The program behind `pessoa streams` and `pessoa sql`. The name that it is called by tells which.
#include "tools/cli/sql/command.hpp"
#include "tools/cli/streams/commands.hpp"

#include <csignal>
#include <unistd.h>

int main(int argc, char** argv) {
  using namespace pessoa::cli;
  using namespace pessoa::program;
  std::signal(SIGPIPE, SIG_IGN);
  console term{STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO, process_environment()};
  if (argc > 0 && std::string_view{argv[0]} == "pessoa sql")
    return run_program("pessoa sql", "Query topics with SQL, once or continuously", add_sql,
                       {argv + 1, argv + argc}, term);
  auto add_all = [](command root, invocation& inv) {
    root.require_subcommand();
    add_former_flags(root, inv);
    add_streams_administration(root, inv);
  };
  return run_program("pessoa streams",
                     "List, describe, reset and delete continuous queries and stream applications", add_all,
                     {argv + 1, argv + argc}, term);
}
