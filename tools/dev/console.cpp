#include "tools/dev/console.hpp"

#include "schema/base/joined.hpp"
#include "services/program/console.hpp"
#include "services/program/files.hpp"
#include "tools/dev/processes.hpp"

#include <array>
#include <csignal>
#include <filesystem>

namespace pessoa::dev {

namespace {

constexpr std::chrono::seconds service_timeout{30};
constexpr std::array service_names{"console", "registry"};

struct service_process {
  process runs;
  std::string url;
};

std::string service_file(const std::string& directory, std::string_view name, std::string_view suffix) {
  return joined(directory, '/', name, suffix);
}

std::optional<service_process> find_service(const std::string& directory, const std::string& name) {
  const auto text = program::read_file(service_file(directory, name, ".pid"));
  if (!text) return std::nullopt;
  service_process found;
  std::istringstream{*text} >> found.runs.pid >> found.runs.start_time >> found.url;
  if (state_of(found.runs) == process_state::gone) return std::nullopt;
  return found;
}

result<service_process> spawn_service(const std::string& name, const std::string& profile,
                                      const std::string& log, std::optional<int64_t> port) {
  constexpr std::string_view ready = "ready url=";
  auto variables = program::process_environment();
  variables.erase("PESSOA_BOOTSTRAP"); // it would win over the profile
  std::vector<std::string> arguments{own_path(), name, "--profile", profile};
  if (port) arguments.insert(arguments.end(), {"--listen", joined("127.0.0.1:", *port)});
  PESSOA_CHECK(program::write_file(log, ""));
  PESSOA_TRY(const auto runs, spawn({.arguments = std::move(arguments), .log = log, .variables = variables}));
  const auto line = await_line(runs, log, 0, ready, service_timeout);
  if (line) return service_process{runs, line->substr(ready.size())};
  send_signal(runs, SIGKILL);
  return error{line.error().code, "the " + name + " did not start: " + line.error().message,
               line.error().reason};
}

result<void> start_service(const std::string& name, const std::string& profile, const std::string& directory,
                           std::optional<int64_t> port) {
  if (find_service(directory, name)) return {};
  const auto log = service_file(directory, name, ".log");
  auto started = spawn_service(name, profile, log, port);
  if (!started && !port) started = spawn_service(name, profile, log, 0); // the default port may be taken
  if (!started) return started.error();
  return program::write_file(
      service_file(directory, name, ".pid"),
      joined(started->runs.pid, ' ', started->runs.start_time, ' ', started->url, '\n'));
}

} // namespace

result<void> start_dev_services(const std::string& profile, const std::string& directory,
                                std::optional<int64_t> registry_port) {
  PESSOA_CHECK(start_service("console", profile, directory, std::nullopt));
  return start_service("registry", profile, directory, registry_port);
}

std::vector<dev_service> running_dev_services(const std::string& directory) {
  std::vector<dev_service> services;
  for (const auto* name : service_names)
    if (const auto running = find_service(directory, name)) services.push_back({name, running->url});
  return services;
}

void stop_dev_services(const std::string& directory) {
  for (const auto* name : service_names) {
    if (const auto running = find_service(directory, name)) {
      send_signal(running->runs, SIGTERM);
      if (!await_end(running->runs, service_timeout)) send_signal(running->runs, SIGKILL);
    }
    std::error_code ignored;
    std::filesystem::remove(service_file(directory, name, ".pid"), ignored);
    std::filesystem::remove(service_file(directory, name, ".log"), ignored);
  }
}

} // namespace pessoa::dev
