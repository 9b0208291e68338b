#include "bench/support/cluster.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <csignal>
#include <deque>
#include <filesystem>
#include <fstream>
#include <netinet/in.h>
#include <numeric>
#include <random>
#include <stdexcept>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

namespace pessoa::bench {

namespace {

constexpr int ports_per_node = 4;

bool is_free(int port) {
  int probe = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  int on = 1;
  setsockopt(probe, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  sockaddr_in at{};
  at.sin_family = AF_INET;
  at.sin_port = htons(static_cast<uint16_t>(port));
  at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  bool free = bind(probe, reinterpret_cast<sockaddr*>(&at), sizeof at) == 0;
  close(probe);
  return free;
}

// The first of `count` free ports in a row, below those that the kernel gives to outgoing connections: there a dead node's port
// could be taken before the node is back.
int free_ports(int count) {
  int outgoing = 32768;
  std::ifstream{"/proc/sys/net/ipv4/ip_local_port_range"} >> outgoing;
  constexpr int lowest = 10'000;
  if (outgoing < lowest + 2 * count)
    throw std::runtime_error(
        "the kernel leaves no ports to listeners: see /proc/sys/net/ipv4/ip_local_port_range");
  std::random_device random;
  for (int attempt = 0; attempt < 1000; ++attempt) {
    int first = std::uniform_int_distribution{lowest, outgoing - count}(random), next = first;
    while (next < first + count && is_free(next))
      ++next;
    if (next == first + count) return first;
  }
  throw std::runtime_error("found no " + std::to_string(count) + " free ports in a row");
}

std::string last_lines(const std::string& path) {
  std::ifstream file{path};
  std::deque<std::string> last;
  for (std::string line; std::getline(file, line);) {
    last.push_back("  " + line + "\n");
    if (last.size() > 5) last.pop_front();
  }
  return std::accumulate(last.begin(), last.end(), std::string{});
}

std::string local(int port) { return "127.0.0.1:" + std::to_string(port); }

} // namespace

node_group::node_group(std::string directory, int count, std::vector<std::string> extra)
    : extra_(std::move(extra)) {
  int port = free_ports(count * ports_per_node);
  for (int i = 0; i < count; ++i) {
    auto home = directory + "/node-" + std::to_string(i + 1);
    std::filesystem::create_directories(home);
    members_.push_back({0, port + i * ports_per_node, home, nullptr});
    start(members_.back());
    members_.back().id = members_.back().runs->id;
  }
}

void node_group::start(member& m) {
  std::vector<std::string> arguments = {"--listen",        local(m.port),    "--peer-listen",
                                        local(m.port + 1), "--http-listen",  local(m.port + 2),
                                        "--kafka-listen",  local(m.port + 3)};
  bool first = &m == members_.data();
  if (!first && !std::filesystem::exists(m.directory + "/data")) {
    arguments.emplace_back("--join");
    arguments.push_back(local(members_.front().port + 1));
  }
  arguments.insert(arguments.end(), extra_.begin(), extra_.end());
  try {
    m.runs = std::make_unique<node_process>(m.directory, arguments);
  } catch (const std::exception& e) {
    auto log = m.directory + "/node.log";
    throw std::runtime_error("node " + std::to_string(&m - members_.data() + 1) + " does not start: "
                             + e.what() + "; the end of " + log + ":\n" + last_lines(log));
  }
}

node_group::member& node_group::find(int id) {
  for (auto& m : members_)
    if (m.id == id) return m;
  throw std::runtime_error("there is no node " + std::to_string(id));
}

std::vector<int> node_group::ids() const {
  std::vector<int> out;
  for (auto& m : members_)
    out.push_back(m.id);
  return out;
}

std::string node_group::bootstrap() const {
  std::string out;
  for (auto& m : members_)
    out += (out.empty() ? "" : ",") + local(m.port);
  return out;
}

std::string node_group::kafka_bootstrap() const {
  std::string out;
  for (auto& m : members_)
    out += (out.empty() ? "" : ",") + local(m.port + 3);
  return out;
}

node_process& node_group::at(int id) {
  auto& m = find(id);
  if (!m.runs) throw std::runtime_error("node " + std::to_string(id) + " does not run");
  return *m.runs;
}

void node_group::kill(int id) {
  auto& runs = at(id);
  runs.process.signal(SIGKILL);
  auto status = runs.process.wait().status;
  find(id).runs.reset();
  if (status != 128 + SIGKILL)
    throw std::runtime_error("node " + std::to_string(id) + " had ended before it was killed, with "
                             + std::to_string(status) + "; see " + find(id).directory + "/node.log");
}

void node_group::pause(int id) {
  auto& runs = at(id);
  runs.process.signal(SIGSTOP);
  siginfo_t told{};
  if (waitid(P_PID, static_cast<id_t>(runs.process.pid()), &told, WSTOPPED | WEXITED | WNOWAIT) != 0
      || told.si_code != CLD_STOPPED)
    throw std::runtime_error("node " + std::to_string(id) + " cannot be paused: it has ended; see "
                             + find(id).directory + "/node.log");
}

void node_group::resume(int id) { at(id).process.signal(SIGCONT); }

void node_group::start(int id) { start(find(id)); }

double node_group::stop() {
  double seconds = 0;
  for (auto& m : members_)
    if (m.runs) m.runs->process.signal(SIGTERM);
  for (auto& m : members_) {
    if (!m.runs) continue;
    m.runs->process.rest();
    auto used = m.runs->process.wait();
    m.runs.reset();
    if (used.status != 0)
      throw std::runtime_error("node " + std::to_string(m.id) + " ended with " + std::to_string(used.status)
                               + " after SIGTERM; see " + m.directory + "/node.log");
    seconds += used.cpu_seconds;
  }
  return seconds;
}

} // namespace pessoa::bench
