#include "bench/support/pump.hpp"

#include "bench/support/processes.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <cstdio>
#include <cstring>
#include <fcntl.h>
#include <memory>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <random>
#include <stdexcept>
#include <sys/socket.h>
#include <unistd.h>
#include <vector>

namespace pessoa::bench {

namespace {

constexpr size_t block = 64 << 10;

// Listens, prints its port, moves bytes until the sender closes, syncs, prints the seconds since the first byte.
int pump(const char* path) {
  int listener = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in at{};
  at.sin_family = AF_INET;
  at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  if (bind(listener, reinterpret_cast<sockaddr*>(&at), sizeof at) != 0 || listen(listener, 1) != 0) return 1;
  socklen_t size = sizeof at;
  getsockname(listener, reinterpret_cast<sockaddr*>(&at), &size);
  std::printf("%d\n", ntohs(at.sin_port));
  std::fflush(stdout);
  int from = accept(listener, nullptr, nullptr);
  int into = open(path, O_CREAT | O_TRUNC | O_WRONLY, 0644);
  if (from < 0 || into < 0) return 1;
  static char buffer[block];
  double began = 0;
  for (;;) {
    size_t have = 0;
    while (have < block) {
      auto got = read(from, buffer + have, block - have);
      if (got < 0) return 1;
      if (got == 0) break;
      if (began == 0) began = now_seconds();
      have += static_cast<size_t>(got);
    }
    if (have == 0) break;
    if (write(into, buffer, have) != static_cast<ssize_t>(have)) return 1;
  }
  if (fdatasync(into) != 0) return 1;
  std::printf("%.6f\n", now_seconds() - began);
  return 0;
}

int send_random(const char* port, const char* count) {
  int to = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in at{};
  at.sin_family = AF_INET;
  at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  at.sin_port = htons(static_cast<uint16_t>(std::atoi(port)));
  if (connect(to, reinterpret_cast<sockaddr*>(&at), sizeof at) != 0) return 1;
  int on = 1;
  setsockopt(to, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  static char buffer[block];
  std::mt19937_64 random{1};
  for (size_t i = 0; i < block; i += sizeof(uint64_t)) {
    auto word = random();
    std::memcpy(buffer + i, &word, sizeof word);
  }
  for (auto left = std::strtoull(count, nullptr, 10); left > 0;) {
    auto part = std::min<unsigned long long>(left, block);
    for (size_t sent = 0; sent < part;) {
      auto n = write(to, buffer + sent, part - sent);
      if (n <= 0) return 1;
      sent += static_cast<size_t>(n);
    }
    left -= part;
  }
  return 0;
}

} // namespace

std::optional<int> pump_main(int argc, char** argv) {
  if (argc == 3 && std::strcmp(argv[1], "--pump") == 0) return pump(argv[2]);
  if (argc == 4 && std::strcmp(argv[1], "--send") == 0) return send_random(argv[2], argv[3]);
  return std::nullopt;
}

pump_figures run_pumps(int count, const std::string& directory, uint64_t bytes) {
  char own[4096] = {};
  if (readlink("/proc/self/exe", own, sizeof own - 1) < 0) throw std::runtime_error("readlink");
  auto log = directory + "/pump.log";
  std::vector<std::string> files;
  std::vector<std::unique_ptr<child>> receivers, senders;
  for (int i = 0; i < count; ++i) {
    files.push_back(directory + "/pumped-" + std::to_string(i));
    receivers.push_back(std::make_unique<child>(std::vector<std::string>{own, "--pump", files.back()}, log));
  }
  for (auto& receiver : receivers)
    senders.push_back(std::make_unique<child>(
        std::vector<std::string>{own, "--send", receiver->line(), std::to_string(bytes)}, log));
  pump_figures out;
  for (auto& receiver : receivers)
    out.seconds = std::max(out.seconds, std::stod(receiver->line()));
  for (auto* all : {&receivers, &senders})
    for (auto& one : *all) {
      auto used = one->wait();
      if (used.status != 0) throw std::runtime_error("a pump failed; see " + log);
      out.cpu_seconds += used.cpu_seconds;
    }
  for (auto& file : files)
    unlink(file.c_str());
  return out;
}

} // namespace pessoa::bench
