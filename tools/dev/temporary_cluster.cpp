#include "tools/dev/temporary_cluster.hpp"

#include "schema/base/json_io.hpp"
#include "services/program/files.hpp"
#include "services/program/values.hpp"
#include "tools/dev/dev_ports.hpp"
#include "tools/dev/guardian/control_socket.hpp"
#include "tools/dev/guardian/guardian.hpp"

#include <fmt/format.h>
#include <pessoa/admin.hpp>

#include <cerrno>
#include <charconv>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <random>
#include <sys/wait.h>
#include <unistd.h>

namespace pessoa::dev {

namespace {

struct pipe_ends {
  pipe_ends() { PESSOA_ASSERT(::pipe2(ends, O_CLOEXEC) == 0, errno); }
  int ends[2]{};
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

// Leaves only node-N/log and the timeline.
void strip_to_logs(const std::filesystem::path& directory, const std::string& timeline) {
  std::error_code ignored;
  for (auto& entry : std::filesystem::directory_iterator{directory, ignored}) {
    const bool is_node = entry.path().filename().string().starts_with("node-");
    for (auto& unwanted :
         is_node ? std::vector{entry.path() / "data", entry.path() / "faults"} : std::vector{entry.path()})
      std::filesystem::remove_all(unwanted, ignored);
  }
  (void)program::write_file(directory / "timeline.toml", timeline);
}

[[noreturn]] void guard(const program::environment& env, dev_cluster cluster, int alive, int report) {
  // A session of its own: Ctrl-C reaches the owner and its command, and the guardian cleans up after them.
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
  auto say = [&](const program::json& what) { (void)program::write_all(report, program::print(what)); };
  if (::mkdtemp(pattern.data()) == nullptr) {
    say({{"error", "cannot make a directory " + pattern + ": " + std::strerror(errno)}});
    ::_exit(1);
  }
  std::error_code ignored;
  cluster.directory = std::filesystem::absolute(pattern, ignored);
  auto listener = listen_for_control(cluster.control_socket());
  say(listener ? program::json{{"directory", cluster.directory}}
               : program::json{{"error", listener.error().message}});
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
    pid_t group = 0;
    std::from_chars(told.data(), told.data() + told.size(), group);
    if (group > 1) ::kill(-group, SIGKILL);
    const auto timeline = serving->shut_down(); // the data goes too: there is nothing to drain for
    if (told.ends_with(keep_logs_word)) strip_to_logs(cluster.directory, timeline);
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
        return error{ec::timed_out,
                     "it was not healthy within 60 s: "
                         + (health ? program::join(health->reasons, "; ") : health.error().message)};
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
    if (auto created = client::admin{*connected}.create_topic({fmt::format("t{}", number),
                                                               static_cast<int32_t>(plan.partitions),
                                                               {},
                                                               plan.topic_settings,
                                                               true});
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

result<void> start_cluster(const program::environment& env, dev_cluster& cluster, const dev_scenario& plan,
                           int broken_off) {
  std::set<uint16_t> ports;
  for (int id = 1; id <= plan.nodes; ++id) {
    cluster.nodes.push_back({id, {}, restartable_ports(ports)});
    PESSOA_CHECK(start_nodes(cluster, {&cluster.nodes.back()}, {broken_off}));
  }
  PESSOA_CHECK(save_dev_cluster(store_of(env, cluster), cluster));
  PESSOA_CHECK(await_health(cluster));
  if (plan.topics > 0) PESSOA_CHECK(create_topics(cluster, plan));
  PESSOA_CHECK(ask_guardian(cluster.control_socket(), {{"command", "begin"}}));
  return {};
}

} // namespace

temporary_cluster::temporary_cluster(program::console& term, dev_cluster wanted)
    : term_(term), state_(std::move(wanted)) {
  state_.name = "run";
  state_.temporary = true;
  term_.flush();
  const pipe_ends alive;
  const pipe_ends report;
  const pid_t child = ::fork();
  PESSOA_ASSERT(child >= 0, errno);
  if (child == 0) {
    ::close(alive.writing());
    ::close(report.reading());
    guard(term_.env(), state_, alive.reading(), report.writing());
  }
  guardian_ = identify(child);
  alive_ = alive.writing();
  ::close(alive.reading());
  ::close(report.writing());
  auto told = json_io::try_parse<program::json>(read_all(report.reading()));
  ::close(report.reading());
  if (!told.is_object()) told = {{"error", "the process that supervises the cluster died"}};
  state_.directory = told.value("directory", "");
  guardian_error_ = told.value("error", "");
}

temporary_cluster::~temporary_cluster() {
  if (keeps_logs_) (void)program::write_all(alive_, keep_logs_word);
  ::close(alive_);
  int ended = 0;
  while (::waitpid(guardian_.pid, &ended, 0) < 0 && errno == EINTR) {
  }
  if (std::error_code ignored; WIFSIGNALED(ended)) {
    term_.warn("the process that supervises the cluster was killed, and the nodes with it");
    if (!state_.directory.empty()) std::filesystem::remove_all(state_.directory, ignored);
  } else if (keeps_logs_) {
    term_.say("the nodes' logs and timeline.toml are kept in " + state_.directory);
  }
}

result<void> temporary_cluster::start(const dev_scenario& plan, int broken_off) {
  const auto started = guardian_error_.empty() ? start_cluster(term_.env(), state_, plan, broken_off)
                                               : error{ec::storage_failed, guardian_error_};
  if (started) return {};
  return error{started.error().code, "the cluster did not start: " + started.error().message,
               started.error().reason};
}

program::environment temporary_cluster::variables() const {
  std::vector<std::string> rpc, kafka;
  for (const auto& node : state_.nodes) {
    rpc.push_back(node.at.rpc);
    kafka.push_back(node.at.kafka.value_or(""));
  }
  return {{"PESSOA_BOOTSTRAP", program::join(rpc, ",")},
          {"KAFKA_BOOTSTRAP", program::join(kafka, ",")},
          {"KAFKA_BOOTSTRAP_SERVERS", program::join(kafka, ",")},
          {"PESSOA_HTTP", "http://" + state_.nodes.front().at.http.value_or("")},
          {"PESSOA_DEV", state_.control_socket()}};
}

void temporary_cluster::kill_at_end(pid_t group) const {
  (void)program::write_all(alive_, std::to_string(group));
}

} // namespace pessoa::dev
