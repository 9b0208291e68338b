// The command tree: each subcommand's file adds its commands to it.
//
// A subcommand's add_...() declares its flags and, when it was chosen, sets `invocation::run`. Nothing
// connects, reads or writes while the command line is parsed.
#pragma once

#include "services/program/console.hpp"
#include "services/program/options.hpp"
#include "services/program/status.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::program {

struct invocation {
  console& term;
  std::function<int()> run;
};

// -- options that several commands share ---

// --output table|json
void add_output(command app, bool& json);

// -- running ---

// Parses `arguments` (without the program's name) by the tree that `add` declares, runs the command, returns the exit status.
int run_program(std::string name, std::string about, const std::function<void(command, invocation&)>& add,
                const std::vector<std::string>& arguments, console& term);

} // namespace pessoa::program
