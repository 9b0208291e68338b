// The parts of command.hpp that all our programs share.
#include "schema/topic_config.hpp"
#include "services/program/command.hpp"

namespace pessoa::program {

void add_output(command app, bool& json) {
  app.add_parsed(
      "--output", json,
      [](const std::string& text) -> result<bool> {
        if (text == "json") return true;
        if (text == "table") return false;
        return error{ec::invalid_argument, pessoa::quoted(text) + " is neither table nor json"};
      },
      "How to print: table or json");
}

int run_program(std::string name, std::string about, const std::function<void(command, invocation&)>& add,
                const std::vector<std::string>& arguments, console& term) {
  using enum parsed_line::outcome;
  invocation inv{term, {}};
  command_tree tree{std::move(name), std::move(about)};
  add(tree.root(), inv);
  auto line = tree.parse(arguments);
  switch (line.what) {
  case help:
    term.write(line.text);
    return exit_ok;
  case version:
    term.line("pessoa " PESSOA_VERSION);
    return exit_ok;
  case refused:
    return line.remedy.empty() ? term.usage(line.text, line.command)
                               : term.refuse(exit_usage, line.text, line.remedy);
  case chosen:
    break;
  }
  int status = inv.run ? inv.run() : term.usage("there is nothing to do", line.command);
  term.flush();
  if (status == exit_ok && !term.output_error().empty()) {
    term.report_error(term.output_error());
    return exit_failed;
  }
  return status;
}

} // namespace pessoa::program
