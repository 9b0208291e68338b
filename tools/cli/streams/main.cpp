// The program behind `pessoa streams`.
#include "tools/cli/streams/commands.hpp"

#include <csignal>
#include <unistd.h>

int main(int argc, char** argv) {
  using namespace pessoa::cli;
  std::signal(SIGPIPE, SIG_IGN);
  console term{STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO, process_environment()};
  auto add_all = [](command root, invocation& inv) {
    root.require_subcommand();
    add_streams_run(root, inv);
    add_streams_administration(root, inv);
  };
  return run_program("pessoa streams", "Filter, aggregate and window JSON records, exactly once", add_all,
                     {argv + 1, argv + argc}, term);
}
