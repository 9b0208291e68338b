#include "tools/cli/status.hpp"

#include "services/program/connection.hpp"
#include "services/program/values.hpp"
#include "tools/status/next_command.hpp"
#include "tools/status/status_formats.hpp"
#include "tools/status/status_screen.hpp"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <memory>
#include <sys/ioctl.h>
#include <system_error>

namespace pessoa::cli {

namespace {

struct status_command_options {
  program::connection_options connection;
  std::chrono::milliseconds timeout{1700};
  bool as_json = false, all = false;
};

result<std::chrono::milliseconds> parse_status_timeout(const std::string& text) {
  PESSOA_TRY(const auto timeout, program::parse_duration(text));
  if (timeout < std::chrono::milliseconds{1} || timeout > std::chrono::minutes{10})
    return error{ec::invalid_argument, "the timeout must be between 1ms and 10m"};
  return timeout;
}

// A pasted command may run in another directory, without this one's variables, and with another profile selected. PESSOA_SECRET
// has no flag, and is never printed.
std::vector<std::string> flags_to_reach(const program::target& to, const program::connection_options& given,
                                        const program::console& term) {
  constexpr std::string_view profile_origin = "profile ";
  std::vector<std::string> flags;
  if (to.origin.starts_with(profile_origin))
    flags = {"--profile", to.origin.substr(profile_origin.size())};
  else if (to.origin != "default")
    flags = {"-b", to.bootstrap};
  const bool has_login_flag = given.secret_file || given.client_settings;
  const auto add_file = [&](const char* flag, const std::optional<std::string>& typed, const char* variable) {
    const auto path = has_login_flag ? typed.value_or("") : term.variable(variable);
    if (path.empty()) return;
    std::error_code failure;
    const auto absolute = std::filesystem::absolute(path, failure);
    flags.insert(flags.end(), {flag, failure ? path : absolute.string()});
  };
  add_file("--secret-file", given.secret_file, "PESSOA_SECRET_FILE");
  add_file("--client-settings", given.client_settings, "PESSOA_CLIENT_SETTINGS");
  return flags;
}

// The last line of a terminal is left to the prompt.
status::status_screen screen_of(const program::console& term) {
  status::status_screen screen;
  if (winsize size{}; ::ioctl(term.output(), TIOCGWINSZ, &size) == 0 && size.ws_col > 0 && size.ws_row > 0) {
    screen.columns = size.ws_col;
    screen.lines = size.ws_row - 1U;
  }
  return screen;
}

// An address that refuses connections does so at once, and more time would not help.
bool may_need_more_time(const status::status_report& report, bool has_waited) {
  return std::any_of(report.findings.begin(), report.findings.end(), [has_waited](const auto& each) {
    return each.severity == status::status_severity::unknown
           || (has_waited && each.severity == status::status_severity::failed
               && each.part == status::status_part::cluster);
  });
}

int show_overall_status(program::console& term, const status_command_options& o) {
  const auto to = program::resolve(o.connection, term);
  if (!to) return term.fail(to.error());
  const auto flags = flags_to_reach(*to, o.connection, term);
  const auto began = std::chrono::steady_clock::now();
  const auto report = status::gather_status(program::settings_for(*to), {o.timeout, flags});
  if (!report) return program::fail(term, report.error());
  const bool is_late =
      may_need_more_time(*report, 2 * (std::chrono::steady_clock::now() - began) >= o.timeout);
  if (o.as_json) {
    term.data_line(program::print(status::status_as_json(*report)));
  } else {
    auto screen = screen_of(term);
    screen.command_for_all = status::pessoa_command({"status", "--all"}, flags);
    if (o.all) screen.lines.reset();
    if (is_late && screen.lines > 1U) --*screen.lines;
    term.write(status::status_as_text(*report, screen));
  }
  term.flush();
  if (is_late) term.say("if the cluster is only slow or distant, raise --timeout");
  if (report->is_ok()) return program::exit_ok;
  return report->worst() == status::status_severity::hidden ? program::exit_denied : program::exit_unhealthy;
}

} // namespace

void add_status(program::command root, program::invocation& inv) {
  const auto app =
      root.add_subcommand("status", "What needs attention, worst first, and the command to run next");
  app.footer(
      "It examines the cluster, the bucket, mirrors, connectors, queries, queues and consumer groups.\n"
      "Exit 0 when nothing has failed, which allows warnings such as lag; 3 when something has failed or "
      "could\n"
      "not be examined in time; 5 when nothing has failed in what you may see, but you may not see all.");
  const auto o = std::make_shared<status_command_options>();
  app.add_flag("--all", o->all, "Show every finding in full, not only what fits on the screen");
  app.add_parsed("--timeout", o->timeout, parse_status_timeout,
                 "How long to wait for answers; a distant or very large cluster needs more (1700ms)");
  program::add_output(app, o->as_json);
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return show_overall_status(term, *o); }; });
}

} // namespace pessoa::cli
