// pessoa version
#include "services/program/json.hpp"
#include "tools/cli/command/command.hpp"

namespace pessoa::cli {

void add_version(program::command root, program::invocation& inv) {
  root.version_flag("--version", "pessoa " PESSOA_VERSION);
  auto app = root.add_subcommand("version", "Print the version");
  auto json_output = std::make_shared<bool>(false);
  program::add_output(app, *json_output);
  app.callback([&inv, json_output] {
    inv.run = [&term = inv.term, json_output] {
      if (*json_output)
        term.data_line(program::print(program::json{{"version", PESSOA_VERSION}}));
      else
        term.line("pessoa " PESSOA_VERSION);
      return program::exit_ok;
    };
  });
}

} // namespace pessoa::cli
