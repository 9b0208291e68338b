#include "tools/run/command.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "schema/seams/process_posix.hpp"
#include "services/connect/command/sink_pages.hpp"
#include "services/program/interrupt.hpp"
#include "services/program/log_flag.hpp"
#include "services/program/page_types.hpp"
#include "services/program/values.hpp"
#include "tools/run/supervisor.hpp"

#include <csignal>
#include <unistd.h>

namespace pessoa::run {

namespace {

constexpr std::chrono::milliseconds turn_time{200};

struct run_options {
  file_request file;
  connect::command_options listener;
  program::log_format log_format = program::log_format::text;
  bool checks = false, is_dry_run = false, prints_rights = false;
};

// It stays pending until it is asked for. Requires: the process has no other thread yet.
class hang_up_signal {
public:
  hang_up_signal() {
    ::sigemptyset(&set_);
    ::sigaddset(&set_, SIGHUP);
    ::pthread_sigmask(SIG_BLOCK, &set_, nullptr);
    std::signal(SIGHUP, SIG_DFL); // nohup has it ignored
  }

  [[nodiscard]] bool take() const {
    const timespec at_once{};
    return ::sigtimedwait(&set_, nullptr, &at_once) == SIGHUP;
  }

private:
  sigset_t set_{};
};

// The pages of the sinks that the newest file has.
class sink_pages {
public:
  client::result<void> follow(const pipeline& file, const connect::command_options& listener,
                              program::console& term) {
    const auto& around = *file.around;
    PESSOA_TRY(auto cluster, connect::connect_as_configured(around.config, around.connection, term));
    const auto next = std::make_shared<served>(std::move(cluster), file.around);
    if (listener.http_address) {
      PESSOA_TRY(next->pages, connect::pages_of_sinks(term, listener, around.config, next->cluster));
    }
    program::announce(term, next->cluster);
    current_ = next;
    return {};
  }

  program::page_reply serve(const program::page_request& request) const {
    const auto now = current_.load();
    return now->pages ? now->pages(request) : program::page_reply{404, "no sink of this process has pages\n"};
  }

private:
  struct served {
    client::cluster cluster;
    std::shared_ptr<const surroundings> around;
    program::metrics_page::page_maker pages = {};
  };
  std::atomic<std::shared_ptr<const served>> current_;
};

client::result<pipeline> read_file(const run_options& o, const connector_types& types) {
  PESSOA_TRY(auto file, read_pipeline(o.file, types));
  if (file.parts.empty() && !o.is_dry_run)
    return connect::blocked(o.file.path + " has nothing to run",
                            "add a [source.NAME], [query.NAME], [sink.NAME] or [worker.NAME]");
  return file;
}

void reload(const run_options& o, const connector_types& types, supervisor& parts, sink_pages& pages,
            program::console& term) {
  const auto file = read_file(o, types);
  if (const auto ready = file ? pages.follow(*file, o.listener, term) : file.error(); !ready) {
    term.report_error(joined(ready.error().message, "\n  try: ", ready.error().hint));
    return term.say("nothing was changed, and all parts run on");
  }
  parts.follow(*file);
  term.say("the file is applied");
}

int run_parts(const run_options& o, const connector_types& types, const pipeline& file,
              const hang_up_signal& hang_up, program::console& term) {
  raise_descriptor_limit();
  term.set_log_format(o.log_format);
  sink_pages pages;
  if (const auto ready = pages.follow(file, o.listener, term); !ready)
    return program::fail(term, ready.error());
  const auto listener =
      connect::start_listener(term, o.listener, std::bind_front(&sink_pages::serve, &pages));
  if (!listener) return term.fail(listener.error());
  const program::interrupts signals;
  metrics_board board;
  supervisor parts{term, board};
  parts.follow(file);
  while (signals.wait_for(turn_time)) {
    if (*listener) (*listener)->update(board.metrics(), board.not_ready());
    if (hang_up.take()) reload(o, types, parts, pages, term);
  }
  const auto failed = parts.stop();
  return failed.empty()
             ? program::exit_ok
             : term.refuse(program::exit_failed, "these parts had failed: " + program::join(failed, ", "),
                           "look for their errors above");
}

bool check_part(const part& each, const client::cluster& cluster, program::console& term) {
  term.line(each.name);
  bool is_ok = true, has_inputs = true;
  for (const auto& topic : each.inputs) {
    const auto exists = has_topic_like(cluster, topic);
    if (exists && *exists) continue;
    has_inputs = false;
    if (exists && (each.writers.contains(topic) || std::ranges::contains(each.declared_topics, topic)))
      continue;
    is_ok = false;
    term.line("  problem: "
              + (exists ? "topic " + topic + " does not exist, and the file does not create it"
                        : exists.error().message));
  }
  is_ok = each.check(term, cluster, has_inputs) && is_ok;
  if (is_ok) term.line("  ok");
  return is_ok;
}

int check_parts(const pipeline& file, program::console& term) {
  const auto& around = *file.around;
  connect::command_options options{around.connection};
  options.created_topics = file.declared_topics;
  for (const auto& each : file.parts)
    if (each.check) options.created_topics.insert(each.outputs.begin(), each.outputs.end());
  const auto cluster = connect::connect_as_configured(around.config, around.connection, term);
  const int status = connect::check_connectors(term, options, around.config);
  if (!cluster) return status;
  bool is_ok = status == program::exit_ok;
  for (const auto& each : file.parts)
    is_ok = (!each.check || check_part(each, *cluster, term)) && is_ok;
  return is_ok ? program::exit_ok : program::exit_failed;
}

int print_rights(const pipeline& file, program::console& term) {
  const auto of_connectors = connect::find_rights(file.around->config);
  if (!of_connectors) return program::fail(term, of_connectors.error());
  auto text = of_connectors->text();
  for (const auto& each : file.parts)
    text += each.rights.text();
  term.write(program::needed_rights::parse(text).value().text());
  return program::exit_ok;
}

int run_file(run_options o, const connector_types& types, program::console& term) {
  const hang_up_signal hang_up;
  if (o.log_format == program::log_format::json) term.set_log_format(o.log_format);
  if (int{o.checks} + int{o.is_dry_run} + int{o.prints_rights} > 1)
    return term.usage("give only one of --check, --dry-run and --rights", "pessoa run");
  if (o.is_dry_run || o.prints_rights) o.file.client = connect::client_table::skip;
  const auto file = read_file(o, types);
  if (!file) {
    term.report_error(joined(file.error().message, "\n  try: ", file.error().hint));
    return program::exit_usage;
  }
  if (o.is_dry_run) return program::exit_ok;
  if (o.prints_rights) return print_rights(*file, term);
  return o.checks ? check_parts(*file, term) : run_parts(o, types, *file, hang_up, term);
}

} // namespace

int run_command(int argc, const char* const* argv, const connector_types& types) {
  std::signal(SIGPIPE, SIG_IGN);
  program::console term{STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO, program::process_environment()};
  run_options o;
  const auto declare = [&](program::command root, program::invocation& inv) {
    root.add_text("FILE", o.file.path, "The TOML file with the parts").required();
    root.add_flag("--check", o.checks,
                  "Test the file, the cluster and the other systems, and change nothing");
    root.add_flag("--dry-run", o.is_dry_run, "Test only the file, without any connection");
    root.add_flag("--rights", o.prints_rights, "Print the rights that the parts need on a secured cluster");
    root.add_text("--state-dir", o.file.state_dir,
                  "For the local copy of the queries' state (~/.local/state/pessoa/streams)");
    root.add_parsed("--log-format", o.log_format, program::parse_log_format, "text or json (text)");
    connect::add_http_listener(root, o.listener,
                               "HOST:PORT for Prometheus, probes and the catalogs of Iceberg sinks");
    program::add_connection(root, o.file.connection);
    root.footer(
        "The file has [source.NAME], [query.NAME], [sink.NAME] and [worker.NAME], and may have the tables "
        "of\n"
        "'pessoa apply'. Processes with the same file share the work. SIGHUP applies a changed file.");
    inv.run = [&] { return run_file(o, types, term); };
  };
  return program::run_program("pessoa run", "Run the sources, queries, sinks and workers of a file", declare,
                              {argv + 1, argv + argc}, term);
}

} // namespace pessoa::run
