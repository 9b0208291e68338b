#include "tools/dev/console.hpp"

#include "schema/base/joined.hpp"
#include "tools/common/program/files.hpp"
#include "tools/dev/processes.hpp"

#include <csignal>
#include <filesystem>

namespace pessoa::cli {

namespace {

constexpr std::chrono::seconds console_timeout{30};

struct running_console {
  process runs;
  std::string url;
};

std::string console_pid_file(const std::string& directory) { return directory + "/console.pid"; }

std::optional<running_console> find_console(const std::string& directory) {
  const auto text = read_file(console_pid_file(directory));
  if (!text) return std::nullopt;
  running_console found;
  std::istringstream{*text} >> found.runs.pid >> found.runs.start_time >> found.url;
  if (state_of(found.runs) == process_state::gone) return std::nullopt;
  return found;
}

result<running_console> spawn_console(std::vector<std::string> arguments, const std::string& log) {
  constexpr std::string_view ready = "ready url=";
  PESSOA_CHECK(write_file(log, ""));
  PESSOA_TRY(const auto runs, spawn({std::move(arguments), log}));
  const auto line = await_line(runs, log, 0, ready, console_timeout);
  if (line) return running_console{runs, line->substr(ready.size())};
  send_signal(runs, SIGKILL);
  return error{line.error().code, "the console did not start: " + line.error().message};
}

} // namespace

result<std::string> start_dev_console(const std::string& profile, const std::string& directory) {
  if (const auto running = find_console(directory)) return running->url;
  // Without the variable, which would win over the profile.
  std::vector<std::string> arguments{"/usr/bin/env", "-u",   "PESSOA_BOOTSTRAP", own_path(), "console",
                                     "--profile",    profile};
  const auto log = directory + "/console.log";
  auto started = spawn_console(arguments, log);
  if (!started) { // the default port may be taken
    arguments.insert(arguments.end(), {"--listen", "127.0.0.1:0"});
    started = spawn_console(arguments, log);
  }
  if (!started) return started.error();
  PESSOA_CHECK(write_file(console_pid_file(directory),
                          joined(started->runs.pid, ' ', started->runs.start_time, ' ', started->url, '\n')));
  return started->url;
}

void stop_dev_console(const std::string& directory) {
  if (const auto running = find_console(directory)) {
    send_signal(running->runs, SIGTERM);
    if (!await_end(running->runs, console_timeout)) send_signal(running->runs, SIGKILL);
  }
  std::error_code ignored;
  std::filesystem::remove(console_pid_file(directory), ignored);
  std::filesystem::remove(directory + "/console.log", ignored);
}

} // namespace pessoa::cli
