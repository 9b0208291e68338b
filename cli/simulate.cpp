// pessoa simulate: runs pessoa-sim, which lies beside this binary, with the same arguments. A separate
// program, because planted bugs must not be in the product.
#include "cli/command/command.hpp"
#include "cli/dev/processes.hpp"

#include <cerrno>
#include <cstring>
#include <unistd.h>

namespace pessoa::cli {

void add_simulate(command root, invocation& inv) {
  auto own = own_path();
  auto path = own.substr(0, own.rfind('/') + 1) + "pessoa-sim";
  // Without the package pessoa-testkit the command is hidden.
  bool there = ::access(path.c_str(), X_OK) == 0;
  auto app = root.add_subcommand(
      "simulate", there ? "Run nodes and clients in virtual time, under faults drawn from a seed" : "");
  app.no_help_flag(); // pessoa-sim has its own
  app.prefix_command();
  app.callback([&inv, app, path, there] {
    auto words = app.remaining();
    inv.run = [&term = inv.term, words, path, there] {
      if (!there)
        return term.refuse(exit_failed, "the simulator is not installed: there is no " + path,
                           "apt install ./pessoa-testkit_*.deb, which scripts/package makes; in a source "
                           "tree, scripts/build pessoa-sim");
      std::vector<char*> arguments{const_cast<char*>("pessoa simulate")};
      for (auto& word : words)
        arguments.push_back(const_cast<char*>(word.c_str()));
      arguments.push_back(nullptr);
      ::execv(path.c_str(), arguments.data());
      return term.refuse(exit_failed, path + " cannot be run: " + std::strerror(errno),
                         "scripts/build, which puts it beside pessoa");
    };
  });
}

} // namespace pessoa::cli
