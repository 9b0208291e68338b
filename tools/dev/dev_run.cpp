// pessoa dev run -- CMD: a temporary cluster for one command, whose status this process passes on.
#include "schema/base/printable.hpp"
#include "services/program/values.hpp"
#include "tools/dev/dev.hpp"
#include "tools/dev/dev_bucket.hpp"
#include "tools/dev/dev_sites.hpp"
#include "tools/dev/faults/timeline_player.hpp"
#include "tools/dev/temporary_cluster.hpp"

#include <fmt/format.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <random>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

namespace pessoa::dev {

namespace {

struct run_options {
  std::optional<int64_t> count;
  bool with_faults = false;
  bool chaos = false;
  std::optional<int64_t> seed;
  std::optional<std::string> scenario;
  site_options spread;
  std::vector<std::string> command;
};

std::atomic<pid_t> command_group = 0;
void pass_on(int number) {
  if (const pid_t group = command_group; group != 0) ::kill(-group, number);
}

// Runs CMD in a process group of its own, in the foreground if we were; calls `started` once it runs. Returns its wait status.
int run_child(program::console& term, const std::vector<std::string>& command,
              const program::environment& variables, const std::function<void(pid_t)>& started) {
  const exec_list arguments{command}, assigned{variables};
  bool foreground = term.input_is_terminal() && ::tcgetpgrp(term.input()) == ::getpgrp();
  for (int number : {SIGINT, SIGTERM, SIGHUP, SIGQUIT})
    std::signal(number, pass_on);
  std::signal(SIGTTOU, SIG_IGN); // tcsetpgrp from the background would stop us
  // Held back until the child has its default handlers and the parent knows the child; else one could get lost.
  sigset_t all, before;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_BLOCK, &all, &before);
  pid_t self = ::getpid();
  pid_t child = ::fork();
  PESSOA_ASSERT(child >= 0, errno);
  if (child == 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != self) ::_exit(127);
    ::setpgid(0, 0);
    if (foreground) ::tcsetpgrp(STDIN_FILENO, ::getpid());
    for (int number : {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGTTOU, SIGPIPE})
      std::signal(number, SIG_DFL);
    ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
    ::execvpe(command[0].c_str(), arguments.data(), assigned.data());
    const int number = errno;
    auto why = "error: cannot run " + printable(command[0]) + ": " + std::strerror(number) + "\n";
    (void)program::write_all(STDERR_FILENO, why);
    ::_exit(number == ENOENT ? 127 : 126);
  }
  ::setpgid(child, child); // parent and child both do it, whichever comes first
  command_group = child;
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  started(child);
  int status = 0;
  while (::waitpid(child, &status, 0) < 0 && errno == EINTR) {
  }
  if (foreground) ::tcsetpgrp(term.input(), ::getpgrp());
  pass_on(SIGKILL); // to what it left running, also if the guardian has died
  command_group = 0;
  for (int number : {SIGINT, SIGTERM, SIGHUP, SIGQUIT})
    std::signal(number, SIG_DFL);
  return status;
}

timeline_player::step_source steps_of(program::console& term, const run_options& o,
                                      const dev_scenario& plan) {
  if (!o.chaos)
    return [&steps = plan.steps, next = size_t{0}]() mutable {
      return next < steps.size() ? std::optional{steps[next++]} : std::nullopt;
    };
  const int64_t seed = o.seed.value_or(std::random_device{}() % 1'000'000);
  term.say(fmt::format("chaos: -n {} --seed {} repeats these faults", plan.nodes, seed));
  return [drawn = chaos_steps{static_cast<uint64_t>(seed), static_cast<int>(plan.nodes)}]() mutable {
    return std::optional{drawn.next()};
  };
}

// Returns the exit status.
int run_under_faults(program::console& term, const run_options& o, const temporary_cluster& running,
                     const dev_scenario& plan) {
  auto steps = steps_of(term, o, plan);
  std::optional<timeline_player> player;
  auto variables = running.variables();
  variables.insert(term.env().begin(), term.env().end());
  const int waited = run_child(term, o.command, variables, [&](pid_t group) {
    running.kill_at_end(group);
    player.emplace(term, running.state().control_socket(), std::move(steps), pass_on);
  });
  const auto played = player->finish();
  if (!played) return term.fail(played.error());
  if (*played < plan.steps.size())
    term.warn(fmt::format("the command ended before {} of the scenario's {} steps",
                          plan.steps.size() - *played, plan.steps.size()));
  return WIFSIGNALED(waited) ? 128 + WTERMSIG(waited) : WEXITSTATUS(waited);
}

result<dev_scenario> plan_of(program::console& term, const run_options& o) {
  dev_scenario plan;
  if (o.scenario) {
    PESSOA_TRY(plan, read_scenario(*o.scenario));
  }
  if (!o.spread.sites.empty()) plan.sites = o.spread.sites;
  plan.nodes = std::max(o.count.value_or(o.chaos ? 3 : plan.nodes), std::ssize(plan.sites));
  for (auto& step : plan.steps)
    if (is_link_fault(step.what.kind) && plan.nodes == 1)
      return error{ec::invalid_argument,
                   fmt::format("scenario {}: {} needs other nodes: cluster = {{ nodes = 3 }}", *o.scenario,
                               name_of(step.what.kind))};
  if (!plan.ignored.empty())
    term.say("only the simulator follows these keys of the scenario: " + program::join(plan.ignored, ", "));
  return plan;
}

// An interrupted command has not failed.
bool is_failure(int status) {
  return status != program::exit_ok && status != 128 + SIGINT && status != 128 + SIGTERM
         && status != 128 + SIGHUP;
}

int dev_run(program::console& term, const run_options& o) {
  if (o.chaos && o.scenario) return term.usage("give --chaos or --scenario, not both", "pessoa dev run");
  if (o.seed && !o.chaos) return term.usage("--seed needs --chaos", "pessoa dev run");
  const auto plan = plan_of(term, o);
  if (!plan) return term.fail(plan.error());
  dev_cluster cluster;
  cluster.with_faults = o.with_faults || o.chaos || o.scenario;
  cluster.settings = plan->node_settings;
  cluster.sites = plan->sites;
  cluster.with_bucket = takes_own_bucket(cluster, term.env());
  if (const auto spread = spread_over_sites(o.spread, cluster); !spread) return term.fail(spread.error());
  temporary_cluster running{term, std::move(cluster)};
  if (const auto started = running.start(*plan); !started) return term.fail(started.error());
  const int status = run_under_faults(term, o, running, *plan);
  if (running.state().with_faults && is_failure(status)) running.keep_logs();
  return status;
}

} // namespace

void add_dev_run(program::command dev, program::invocation& inv) {
  auto app = dev.add_subcommand("run", "Run a command with a fresh cluster: pessoa dev run -- CMD...");
  app.footer("CMD finds the cluster in PESSOA_BOOTSTRAP, KAFKA_BOOTSTRAP, KAFKA_BOOTSTRAP_SERVERS and "
             "PESSOA_HTTP, and starts when it is healthy. 'pessoa dev' verbs inside CMD act on it "
             "(PESSOA_DEV). The exit status is CMD's.");
  auto o = std::make_shared<run_options>();
  app.add_parsed(
      "-n,--nodes", o->count,
      [](const std::string& t) { return program::parse_integer(t, 1, 100, "a number of nodes"); },
      "Number of nodes (1; with --chaos 3)");
  app.add_flag("--faults", o->with_faults, "Allow faults of links and disks too ('pessoa dev fault')");
  add_site_flags(app, o->spread);
  app.add_flag("--chaos", o->chaos, "Strike one fault after another until CMD ends");
  app.add_parsed(
      "--seed", o->seed,
      [](const std::string& t) { return program::parse_integer(t, 0, INT64_MAX, "a seed"); },
      "The choices of --chaos (drawn, and printed)");
  app.add_text("--scenario", o->scenario,
               "Strike the faults of this file's timeline, as the simulator would");
  app.add_words("CMD", o->command, "The command and its arguments, after --").required();
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return dev_run(term, *o); }; });
}

} // namespace pessoa::dev
