// Shared by the commands of `pessoa schema`.
#pragma once

#include "services/program/connection.hpp"
#include "services/registry/store/store.hpp"
#include "tools/cli/schema/schema_file.hpp"

namespace pessoa::cli {

void add_schema(program::command root, program::invocation& inv);
void add_schema_registration(program::command schema, program::invocation& inv); // add, check
void add_schema_listing(program::command schema, program::invocation& inv);      // list, show
void add_schema_delete(program::command schema, program::invocation& inv);
void add_schema_settings(program::command schema, program::invocation& inv); // compatibility, mode, require
void add_schema_import(program::command schema, program::invocation& inv);
void add_schema_trust(program::command schema, program::invocation& inv);

struct schema_verb_options {
  program::connection_options connection;
  bool as_json = false;
};

// A verb with --output and the flags of the connection.
template <class Options>
program::command add_schema_verb(program::command schema, program::invocation& inv, const char* name,
                                 const char* about, const std::shared_ptr<Options>& options,
                                 int (*run)(program::console&, const Options&)) {
  auto verb = schema.add_subcommand(name, about);
  program::add_output(verb, options->as_json);
  program::add_connection(verb, options->connection);
  verb.callback(
      [&inv, options, run] { inv.run = [&term = inv.term, options, run] { return run(term, *options); }; });
  return verb;
}

program::option add_subject_name(program::command verb, std::string& target,
                                 std::string about = "The subject, such as orders-value");

// Cause and remedy on stderr; returns the exit status.
int fail(program::console& term, const registry::refusal& why);

} // namespace pessoa::cli
