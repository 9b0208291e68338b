#include "schema/seams/process_posix.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <fstream>
#include <initializer_list>
#include <malloc.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

namespace pessoa {

void keep_standard_streams() {
  // The lowest free number is the one that is missing, because those below are there by now.
  for (int fd : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO})
    if (::fcntl(fd, F_GETFD) < 0) (void)::open("/dev/null", O_RDWR);
}

void keep_freed_buffers() {
  constexpr int bytes_per_arena = 16 << 20; // an answer of the largest size
  ::mallopt(M_MMAP_THRESHOLD, bytes_per_arena);
  ::mallopt(M_TRIM_THRESHOLD, bytes_per_arena);
}

uint64_t raise_descriptor_limit() {
  struct rlimit limit {};
  if (::getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < limit.rlim_max) {
    limit.rlim_cur = limit.rlim_max;
    (void)::setrlimit(RLIMIT_NOFILE, &limit);
  }
  return descriptor_limit();
}

uint64_t descriptor_limit() {
  constexpr uint64_t unknown = 1024;
  struct rlimit limit {};
  return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : unknown;
}

uint64_t cgroup_memory_limit(std::istream& groups, const std::string& root) {
  uint64_t lowest = UINT64_MAX;
  for (std::string line; std::getline(groups, line);) {
    const bool unified = line.starts_with("0::");
    if (!unified && line.find(":memory:") == std::string::npos) continue;
    // Up to the root, which in a container is the container's own group.
    for (auto group = line.substr(line.find(':', line.find(':') + 1) + 1);;) {
      auto path = root;
      path.append(unified ? "" : "/memory").append(group);
      path.append(unified ? "/memory.max" : "/memory.limit_in_bytes");
      if (uint64_t limit = 0; std::ifstream{path} >> limit) lowest = std::min(lowest, limit);
      const auto parent = group.rfind('/');
      if (parent == std::string::npos) break;
      group.resize(parent);
    }
  }
  return lowest;
}

uint64_t usable_memory_bytes() {
  const auto pages = ::sysconf(_SC_PHYS_PAGES);
  if (pages <= 0) return 0;
  const auto machine = static_cast<uint64_t>(pages) * static_cast<uint64_t>(::sysconf(_SC_PAGESIZE));
  std::ifstream groups{"/proc/self/cgroup"};
  return std::min(machine, cgroup_memory_limit(groups, "/sys/fs/cgroup"));
}

std::string machine_boot() {
  std::string text;
  std::getline(std::ifstream{"/proc/sys/kernel/random/boot_id"}, text);
  return text;
}

void tell_service_manager(const char* state) {
  const char* where = std::getenv("NOTIFY_SOCKET");
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  size_t length = where == nullptr ? 0 : std::strlen(where);
  if (length < 2 || length >= sizeof address.sun_path || (where[0] != '/' && where[0] != '@')) return;
  std::memcpy(address.sun_path, where, length);
  if (where[0] == '@') address.sun_path[0] = '\0'; // the abstract namespace
  int fd = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return;
  (void)::sendto(fd, state, std::strlen(state), MSG_NOSIGNAL, reinterpret_cast<const sockaddr*>(&address),
                 static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + length));
  ::close(fd);
}

} // namespace pessoa
