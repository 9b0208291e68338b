#include "tools/cli/command/sibling.hpp"

#include "tools/dev/processes.hpp"

#include <cerrno>
#include <cstring>
#include <unistd.h>

namespace pessoa::cli {

void add_sibling(program::command root, program::invocation& inv, const sibling_program& program) {
  const auto own = dev::own_path();
  const auto path = own.substr(0, own.rfind('/') + 1) + program.file;
  const bool there = ::access(path.c_str(), X_OK) == 0;
  auto app = root.add_subcommand(program.subcommand, there ? program.about : "");
  app.no_help_flag(); // the program has its own
  app.prefix_command();
  app.callback([&inv, app, program, path, there] {
    auto words = app.remaining();
    words.insert(words.begin(), "pessoa " + program.subcommand);
    inv.run = [&term = inv.term, words, program, path, there]() mutable {
      if (!there)
        return term.refuse(program::exit_failed, program.missing + ": there is no " + path, program.remedy);
      std::vector<char*> arguments;
      for (auto& word : words)
        arguments.push_back(word.data());
      arguments.push_back(nullptr);
      ::execv(path.c_str(), arguments.data());
      return term.refuse(program::exit_failed, path + " cannot be run: " + std::strerror(errno),
                         "scripts/build, which puts it beside pessoa");
    };
  });
}

} // namespace pessoa::cli
