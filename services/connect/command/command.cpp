// pessoa connect run|check|rights|list|status|snapshot|acknowledge|reset
#include "services/connect/command/verbs.hpp"
#include "services/program/log_flag.hpp"

#include <csignal>
#include <unistd.h>

namespace pessoa::connect {

namespace {

int refuse_file(program::console& term, const error& why) {
  term.report_error(why.message + "\n  try: " + why.hint);
  return program::exit_usage;
}

// `instead` is the command that also takes queries and workers.
int refuse_other_parts(program::console& term, const config_file& config, const std::string& instead) {
  return term.refuse(program::exit_usage, "this command would leave out [" + config.other_part + ']',
                     instead);
}

int run_all(program::console& term, const command_options& o, const config_file& config) {
  return config.other_part.empty() ? run_connectors(term, o, config)
                                   : refuse_other_parts(term, config, "pessoa run FILE");
}

int check_all(program::console& term, const command_options& o, const config_file& config) {
  return config.other_part.empty() ? check_connectors(term, o, config)
                                   : refuse_other_parts(term, config, "pessoa run --check FILE");
}

int print_rights(program::console& term, const config_file& config) {
  if (!config.other_part.empty()) return refuse_other_parts(term, config, "pessoa run --rights FILE");
  const auto rights = find_rights(config);
  if (!rights) return program::fail(term, rights.error());
  term.write(rights->text());
  return program::exit_ok;
}

void add_verbs(program::command root, program::invocation& inv, const registry& types,
               const extension_reader& read_extensions) {
  root.require_subcommand();
  const auto o = std::make_shared<command_options>();
  const auto path = std::make_shared<std::string>();
  const auto add_with_file =
      [&](const char* name, const char* about,
          int (*action)(program::console&, const command_options&, const config_file&)) {
        auto verb = root.add_subcommand(name, about);
        verb.add_text("FILE", *path, "The TOML file with the connectors").required();
        program::add_connection(verb, o->connection);
        verb.callback([&inv, &types, &read_extensions, o, path, action] {
          inv.run = [&term = inv.term, &types, &read_extensions, o, path, action] {
            const auto config = load_config(*path, types, read_extensions);
            if (!config) return refuse_file(term, config.error());
            return action(term, *o, *config);
          };
        });
        return verb;
      };

  const auto run = add_with_file(
      "run", "Run connectors until Ctrl-C; processes with the same file share the work", run_all);
  run.add_flag("-e,--exit-at-end", o->ends,
               "End when the sources, and then the sinks, have caught up; fail when one is blocked");
  program::add_log_format(run, inv.term);
  add_http_listener(run, *o, "HOST:PORT for Prometheus");

  add_with_file("check", "Test settings, connections and rights, and change nothing", check_all);

  const auto rights =
      root.add_subcommand("rights", "Print the rights that a worker needs on a secured cluster");
  rights.add_text("FILE", *path, "The TOML file with the connectors").required();
  rights.callback([&inv, &types, &read_extensions, path] {
    inv.run = [&term = inv.term, &types, &read_extensions, path] {
      const auto config = load_config(*path, types, read_extensions, client_table::skip);
      return config ? print_rights(term, *config) : refuse_file(term, config.error());
    };
  });

  const auto list = root.add_subcommand("list", "All connectors, with the states of their tasks");
  program::add_connection(list, o->connection);
  program::add_output(list, o->as_json);
  list.callback([&inv, o] { inv.run = [&term = inv.term, o] { return list_connectors(term, *o); }; });

  const auto status = root.add_subcommand("status", "The tasks of connectors: owner, lag and last error");
  status.add_text("NAME", o->name, "One connector (all)");
  program::add_connection(status, o->connection);
  program::add_output(status, o->as_json);
  status.callback([&inv, o] { inv.run = [&term = inv.term, o] { return show_status(term, *o); }; });

  const auto snapshot = add_with_file(
      "snapshot", "Make a source send the rows that its topics lack, and tombstones for those that are gone",
      request_snapshot);
  snapshot.add_text("NAME", o->name, "The source").required();
  snapshot.add_texts("--table", o->tables, "One of its tables; may be repeated (all)");
  snapshot.add_flag("--all-rows", o->all_rows, "Also send the rows that a topic has already");

  const auto acknowledge = add_with_file(
      "acknowledge", "Accept a source's doubts and lost records, or a sink's rows of a replaced topic",
      acknowledge_loss);
  acknowledge.add_text("NAME", o->name, "The connector").required();

  const auto reset = add_with_file(
      "reset", "Forget the positions of a connector without workers, and drop its slot", reset_connector);
  reset.add_text("NAME", o->name, "The connector").required();
  reset.add_flag("--yes", o->yes, "Do not ask");
}

} // namespace

int run_command(int argc, const char* const* argv, const registry& types) {
  return run_command(argc, argv, types, {});
}

int run_command(int argc, const char* const* argv, const registry& types,
                const extension_reader& read_extensions) {
  std::signal(SIGPIPE, SIG_IGN);
  program::console term{STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO, program::process_environment()};
  const std::string_view path = argv[0];
  return program::run_program(
      std::string{path.substr(path.rfind('/') + 1)}, "Move records between topics and other systems",
      [&](program::command root, program::invocation& inv) { add_verbs(root, inv, types, read_extensions); },
      {argv + 1, argv + argc}, term);
}

} // namespace pessoa::connect
