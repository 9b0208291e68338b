// pessoa dev run -- CMD: a fresh cluster on random ports for one command, gone with it.
//
// Three processes. This one runs CMD and passes its status on. Before that it forks a *guardian*, which starts the nodes,
// and which holds the reading end of a pipe whose writing end only this process has: when it reads the end of that pipe,
// this process has gone, whatever the reason (kill -9 too), and the guardian takes away the command's process group, the
// nodes and the directory. The nodes die with the guardian (PR_SET_PDEATHSIG), should that be killed.
#include "schema/base/json_io.hpp"
#include "services/common/program/files.hpp"
#include "services/common/program/values.hpp"
#include "tools/dev/dev.hpp"
#include "tools/dev/dev_bucket.hpp"
#include "tools/dev/dev_ports.hpp"
#include "tools/dev/dev_sites.hpp"
#include "tools/dev/faults/timeline_player.hpp"
#include "tools/dev/guardian/control_socket.hpp"
#include "tools/dev/guardian/guardian.hpp"

#include <fmt/format.h>
#include <pessoa/admin.hpp>

#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <random>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

namespace pessoa::cli {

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

struct pipe_ends {
  pipe_ends() { PESSOA_ASSERT(::pipe2(ends, O_CLOEXEC) == 0, errno); }
  int ends[2];
  [[nodiscard]] int reading() const { return ends[0]; }
  [[nodiscard]] int writing() const { return ends[1]; }
};

// Everything until the end of the pipe.
std::string read_all(int descriptor) {
  std::string out;
  char piece[4096];
  while (true) {
    auto n = ::read(descriptor, piece, sizeof piece);
    if (n > 0)
      out.append(piece, static_cast<size_t>(n));
    else if (n == 0 || errno != EINTR)
      return out;
  }
}

// -- the guardian ---

constexpr std::string_view keep_logs_word = " keep";

dev_cluster temporary_cluster(const std::string& directory) {
  dev_cluster out{"run", directory};
  out.temporary = true;
  return out;
}

// Leaves only node-N/log and the timeline.
void keep_logs(const std::filesystem::path& directory, const std::string& timeline) {
  std::error_code ignored;
  for (auto& entry : std::filesystem::directory_iterator{directory, ignored}) {
    const bool is_node = entry.path().filename().string().starts_with("node-");
    for (auto& unwanted :
         is_node ? std::vector{entry.path() / "data", entry.path() / "faults"} : std::vector{entry.path()})
      std::filesystem::remove_all(unwanted, ignored);
  }
  (void)write_file(directory / "timeline.toml", timeline);
}

[[noreturn]] void guard(const environment& env, int alive, int report) {
  // A session of its own: Ctrl-C reaches CMD and its parent, and the guardian cleans up after them.
  ::setsid();
  for (int number : {SIGINT, SIGTERM, SIGHUP, SIGPIPE})
    std::signal(number, SIG_IGN);
  // A reader of the parent's output must not wait for the guardian.
  int null_file = ::open("/dev/null", O_RDWR | O_CLOEXEC);
  for (int descriptor : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO})
    ::dup2(null_file, descriptor);

  auto tmp = env.find("TMPDIR");
  auto pattern =
      (tmp == env.end() || tmp->second.empty() ? std::string{"/tmp"} : tmp->second) + "/pessoa-run-XXXXXX";
  auto say = [&](const json& what) { (void)write_all(report, print(what)); };
  if (::mkdtemp(pattern.data()) == nullptr) {
    say({{"error", "cannot make a directory " + pattern + ": " + std::strerror(errno)}});
    ::_exit(1);
  }
  std::error_code ignored;
  const auto cluster = temporary_cluster(std::filesystem::absolute(pattern, ignored));
  auto listener = listen_for_control(cluster.control_socket());
  say(listener ? json{{"directory", cluster.directory}} : json{{"error", listener.error().message}});
  ::close(report);

  // The pipe brings the command's process group, perhaps keep_logs_word, and its end.
  std::string told;
  if (listener) {
    auto* serving = new guardian{cluster, env, std::move(*listener)};
    char piece[64];
    for (ssize_t count = 1; count > 0; told.append(piece, static_cast<size_t>(std::max<ssize_t>(count, 0)))) {
      serving->serve(alive);
      count = ::read(alive, piece, sizeof piece);
    }
    if (auto group = std::atoi(told.c_str()); group > 1) ::kill(-group, SIGKILL);
    const auto timeline = serving->shut_down(); // the data goes too: there is nothing to drain for
    if (told.ends_with(keep_logs_word)) keep_logs(cluster.directory, timeline);
  }
  if (!told.ends_with(keep_logs_word)) std::filesystem::remove_all(cluster.directory, ignored);
  ::_exit(0);
}

// -- the cluster ---

// Each node is asked, because the command may ask any.
result<void> await_health(const dev_cluster& cluster) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds{60};
  for (auto& node : cluster.nodes) {
    auto connected =
        client::cluster::connect(dev_client_settings(cluster, node.at.rpc, std::chrono::seconds{30}));
    if (!connected) return error{connected.error().code, connected.error().message, connected.error().reason};
    for (auto health = connected->health(); !health || !health->healthy; health = connected->health()) {
      if (std::chrono::steady_clock::now() >= deadline)
        return error{ec::timed_out, "it was not healthy within 60 s: "
                                        + (health ? join(health->reasons, "; ") : health.error().message)};
      std::this_thread::sleep_for(std::chrono::milliseconds{20});
    }
  }
  return {};
}

result<void> create_topics(const dev_cluster& cluster, const dev_scenario& plan) {
  auto connected = client::cluster::connect(
      dev_client_settings(cluster, cluster.nodes.front().at.rpc, std::chrono::seconds{60}));
  if (!connected) return error{connected.error().code, connected.error().message, connected.error().reason};
  for (int64_t number = 1; number <= plan.topics; ++number)
    if (auto created = client::admin{*connected}.create_topic(
            {fmt::format("t{}", number), static_cast<int32_t>(plan.partitions), {}, plan.topic_settings});
        !created)
      return error{created.error().code, created.error().message, created.error().reason};
  return await_health(cluster);
}

// Free ports below the kernel's own range. While a node is killed, any program that binds port 0 could get a port
// from that range, and the node could not return.
node_addresses restartable_ports(std::set<uint16_t>& chosen) {
  constexpr int lowest = 20'000; // above the default ports of `pessoa dev up`
  const int end = outgoing_ports_begin();
  if (end <= lowest) return random_ports();
  std::random_device random;
  const auto next = [&] {
    const auto wanted = static_cast<uint16_t>(std::uniform_int_distribution{lowest, end - 1}(random));
    const auto port = choose_port(wanted, chosen, random());
    chosen.insert(port);
    return "127.0.0.1:" + std::to_string(port);
  };
  return {next(), next(), next(), next()};
}

result<void> start_cluster(const environment& env, dev_cluster& cluster, const dev_scenario& plan) {
  std::set<uint16_t> ports;
  for (int id = 1; id <= plan.nodes; ++id) {
    cluster.nodes.push_back({id, {}, restartable_ports(ports)});
    PESSOA_CHECK(start_nodes(cluster, {&cluster.nodes.back()}));
  }
  PESSOA_CHECK(save_dev_cluster(store_of(env, cluster), cluster));
  PESSOA_CHECK(await_health(cluster));
  if (plan.topics > 0) PESSOA_CHECK(create_topics(cluster, plan));
  PESSOA_CHECK(ask_guardian(cluster.control_socket(), {{"command", "begin"}}));
  return {};
}

// -- the command ---

environment environment_for(environment with, const dev_cluster& cluster) {
  std::vector<std::string> rpc, kafka;
  for (auto& node : cluster.nodes) {
    rpc.push_back(node.at.rpc);
    kafka.push_back(node.at.kafka.value_or(""));
  }
  with["PESSOA_BOOTSTRAP"] = join(rpc, ",");
  with["KAFKA_BOOTSTRAP"] = with["KAFKA_BOOTSTRAP_SERVERS"] = join(kafka, ",");
  with["PESSOA_HTTP"] = "http://" + cluster.nodes.front().at.http.value_or("");
  with["PESSOA_DEV"] = cluster.control_socket();
  return with;
}

std::atomic<pid_t> command_group = 0;
void pass_on(int number) {
  if (const pid_t group = command_group; group != 0) ::kill(-group, number);
}

// Runs CMD in a process group of its own, in the foreground if we were; calls `started` once it runs. Returns its wait status.
int run_child(console& term, const std::vector<std::string>& command, const environment& variables, int alive,
              const std::function<void()>& started) {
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
    auto why = "error: cannot run " + command[0] + ": " + std::strerror(number) + "\n";
    (void)write_all(STDERR_FILENO, why);
    ::_exit(number == ENOENT ? 127 : 126);
  }
  ::setpgid(child, child); // parent and child both do it, whichever comes first
  command_group = child;
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  (void)write_all(alive, std::to_string(child));
  started();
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

timeline_player::step_source steps_of(console& term, const run_options& o, const dev_scenario& plan) {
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
int run_under_faults(console& term, const run_options& o, const dev_cluster& cluster,
                     const dev_scenario& plan, int alive) {
  auto steps = steps_of(term, o, plan);
  std::optional<timeline_player> player;
  const int waited = run_child(term, o.command, environment_for(term.env(), cluster), alive, [&] {
    player.emplace(term, cluster.control_socket(), std::move(steps), pass_on);
  });
  const auto played = player->finish();
  if (!played) return term.fail(played.error());
  if (*played < plan.steps.size())
    term.warn(fmt::format("the command ended before {} of the scenario's {} steps",
                          plan.steps.size() - *played, plan.steps.size()));
  return WIFSIGNALED(waited) ? 128 + WTERMSIG(waited) : WEXITSTATUS(waited);
}

result<dev_scenario> plan_of(console& term, const run_options& o) {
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
    term.say("only the simulator follows these keys of the scenario: " + join(plan.ignored, ", "));
  return plan;
}

// An interrupted command has not failed.
bool is_failure(int status) {
  return status != exit_ok && status != 128 + SIGINT && status != 128 + SIGTERM && status != 128 + SIGHUP;
}

int dev_run(console& term, const run_options& o) {
  if (o.chaos && o.scenario) return term.usage("give --chaos or --scenario, not both", "pessoa dev run");
  if (o.seed && !o.chaos) return term.usage("--seed needs --chaos", "pessoa dev run");
  const auto plan = plan_of(term, o);
  if (!plan) return term.fail(plan.error());
  auto cluster = temporary_cluster("");
  cluster.with_faults = o.with_faults || o.chaos || o.scenario;
  cluster.settings = plan->node_settings;
  cluster.sites = plan->sites;
  cluster.with_bucket = takes_own_bucket(cluster, term.env());
  if (const auto spread = spread_over_sites(o.spread, cluster); !spread) return term.fail(spread.error());
  term.flush();
  pipe_ends alive;
  pipe_ends report;
  pid_t guarding = ::fork();
  PESSOA_ASSERT(guarding >= 0, errno);
  if (guarding == 0) {
    ::close(alive.writing());
    ::close(report.reading());
    guard(term.env(), alive.reading(), report.writing());
  }
  ::close(alive.reading());
  ::close(report.writing());
  auto told = json_io::try_parse<json>(read_all(report.reading()));
  ::close(report.reading());
  if (!told.is_object()) told = {{"error", "the process that supervises the cluster died"}};
  cluster.directory = told.value("directory", "");
  const auto started = told.contains("error") ? error{ec::storage_failed, told.value("error", "")}
                                              : start_cluster(term.env(), cluster, *plan);
  const int status =
      started ? run_under_faults(term, o, cluster, *plan, alive.writing())
              : term.fail({started.error().code, "the cluster did not start: " + started.error().message,
                           started.error().reason});
  const bool keeps_logs = started && cluster.with_faults && is_failure(status);
  if (keeps_logs) (void)write_all(alive.writing(), keep_logs_word);
  ::close(alive.writing());
  int ended = 0;
  while (::waitpid(guarding, &ended, 0) < 0 && errno == EINTR) {
  }
  if (std::error_code ignored; WIFSIGNALED(ended)) {
    term.warn("the process that supervises the cluster was killed, and the nodes with it");
    if (!cluster.directory.empty()) std::filesystem::remove_all(cluster.directory, ignored);
  } else if (keeps_logs) {
    term.say("the nodes' logs and timeline.toml are kept in " + cluster.directory);
  }
  return status;
}

} // namespace

void add_dev_run(command dev, invocation& inv) {
  auto app = dev.add_subcommand("run", "Run a command with a fresh cluster: pessoa dev run -- CMD...");
  app.footer("CMD finds the cluster in PESSOA_BOOTSTRAP, KAFKA_BOOTSTRAP, KAFKA_BOOTSTRAP_SERVERS and "
             "PESSOA_HTTP, and starts when it is healthy. 'pessoa dev' verbs inside CMD act on it "
             "(PESSOA_DEV). The exit status is CMD's.");
  auto o = std::make_shared<run_options>();
  app.add_parsed(
      "-n,--nodes", o->count,
      [](const std::string& t) { return parse_integer(t, 1, 100, "a number of nodes"); },
      "Number of nodes (1; with --chaos 3)");
  app.add_flag("--faults", o->with_faults, "Allow faults of links and disks too ('pessoa dev fault')");
  add_site_flags(app, o->spread);
  app.add_flag("--chaos", o->chaos, "Strike one fault after another until CMD ends");
  app.add_parsed(
      "--seed", o->seed, [](const std::string& t) { return parse_integer(t, 0, INT64_MAX, "a seed"); },
      "The choices of --chaos (drawn, and printed)");
  app.add_text("--scenario", o->scenario,
               "Strike the faults of this file's timeline, as the simulator would");
  app.add_words("CMD", o->command, "The command and its arguments, after --").required();
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return dev_run(term, *o); }; });
}

} // namespace pessoa::cli
