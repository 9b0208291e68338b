// The subcommands of `pessoa`.
#pragma once

#include "services/program/command.hpp"

namespace pessoa::cli {

void add_acl(program::command root, program::invocation& inv);
void add_quota(program::command root, program::invocation& inv);
void add_security(program::command root, program::invocation& inv);
void add_user(program::command root, program::invocation& inv);
void add_bucket(program::command root, program::invocation& inv);
void add_bench(program::command root, program::invocation& inv);
void add_recover(program::command root, program::invocation& inv);
void add_cluster(program::command root, program::invocation& inv);
void add_cluster_actors(program::command parent, program::invocation& inv);
void add_cluster_events(program::command parent, program::invocation& inv);
void add_cluster_moves(program::command parent, program::invocation& inv);
void add_cluster_stop_waiting(program::command parent, program::invocation& inv);
void add_cluster_verify(program::command parent, program::invocation& inv);
void add_completion(program::command root, program::invocation& inv);
void add_connect(program::command root, program::invocation& inv);
void add_console(program::command root, program::invocation& inv);
void add_consume(program::command parent, program::invocation& inv);
void add_get(program::command parent, program::invocation& inv);
void add_group(program::command root, program::invocation& inv);
void add_txn(program::command root, program::invocation& inv);
void add_node(program::command root, program::invocation& inv);
void add_produce(program::command parent, program::invocation& inv);
void add_profile(program::command root, program::invocation& inv);
void add_set_aside(program::command root, program::invocation& inv);
void add_simulate(program::command root, program::invocation& inv);
void add_start(program::command root, program::invocation& inv);
void add_streams(program::command root, program::invocation& inv);
void add_topic(program::command root, program::invocation& inv);
void add_version(program::command root, program::invocation& inv);

// The whole tree; `root` is the program.
void add_commands(program::command root, program::invocation& inv);

// Parses `arguments` (without the program's name), runs the command, returns the exit status.
int run_command(const std::vector<std::string>& arguments, program::console& term);

} // namespace pessoa::cli
