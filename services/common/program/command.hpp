// The command tree: each subcommand's file adds its commands to it.
//
// A subcommand's add_...() declares its flags and, when it was chosen, sets `invocation::run`. Nothing
// connects, reads or writes while the command line is parsed.
#pragma once

#include "services/common/program/console.hpp"
#include "services/common/program/options.hpp"
#include "services/common/program/status.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::cli {

struct invocation {
  console& term;
  std::function<int()> run;
};

void add_acl(command root, invocation& inv);
void add_quota(command root, invocation& inv);
void add_security(command root, invocation& inv);
void add_user(command root, invocation& inv);
void add_backup(command root, invocation& inv);
void add_restore(command root, invocation& inv);
void add_bucket(command root, invocation& inv);
void add_bench(command root, invocation& inv);
void add_recover(command root, invocation& inv);
void add_cluster(command root, invocation& inv);
void add_cluster_actors(command parent, invocation& inv);
void add_cluster_events(command parent, invocation& inv);
void add_cluster_moves(command parent, invocation& inv);
void add_cluster_verify(command parent, invocation& inv);
void add_completion(command root, invocation& inv);
void add_connect(command root, invocation& inv);
void add_console(command root, invocation& inv);
void add_consume(command parent, invocation& inv);
void add_get(command parent, invocation& inv);
void add_dev(command root, invocation& inv);
void add_group(command root, invocation& inv);
void add_txn(command root, invocation& inv);
void add_node(command root, invocation& inv);
void add_produce(command parent, invocation& inv);
void add_profile(command root, invocation& inv);
void add_set_aside(command root, invocation& inv);
void add_simulate(command root, invocation& inv);
void add_start(command root, invocation& inv);
void add_streams(command root, invocation& inv);
void add_topic(command root, invocation& inv);
void add_version(command root, invocation& inv);

// The whole tree; `root` is the program.
void add_commands(command root, invocation& inv);

// -- options that several commands share ---

// --output table|json
void add_output(command app, bool& json);

// -- running ---

// Parses `arguments` (without the program's name), runs the command, returns the exit status.
int run_command(const std::vector<std::string>& arguments, console& term);
// The same for a program whose tree `add` declares.
int run_program(std::string name, std::string about, const std::function<void(command, invocation&)>& add,
                const std::vector<std::string>& arguments, console& term);

} // namespace pessoa::cli
