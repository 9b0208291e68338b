#include "schema/seams/process_posix.hpp"

#include "schema/base/text.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <fstream>
#include <initializer_list>
#include <malloc.h>
#include <sched.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

namespace pessoa {

namespace {

struct cgroup_folder {
  std::string path;
  bool is_unified = false; // version 2
};

// The cgroups whose limits of this controller apply to a process: its own, and their parents.
std::vector<cgroup_folder> cgroup_folders(std::istream& groups, const std::string& root,
                                          const std::string& controller) {
  std::vector<cgroup_folder> out;
  for (std::string line; std::getline(groups, line);) { // ID:CONTROLLER,CONTROLLER:PATH
    const auto fields = split_at(line, ':');
    const bool is_unified = line.starts_with("0::");
    if (fields.size() < 3 || !(is_unified || std::ranges::count(split_at(fields[1], ','), controller) > 0))
      continue;
    const auto mount = is_unified ? root : root + '/' + controller;
    // Up to the root, which in a container is the container's own group.
    for (auto group = line.substr(fields[0].size() + fields[1].size() + 2);;) {
      out.push_back({mount + group, is_unified});
      const auto parent = group.rfind('/');
      if (parent == std::string::npos) break;
      group.resize(parent);
    }
  }
  return out;
}

uint32_t cpus_of_affinity() {
  std::array<cpu_set_t, 8> sets{}; // one holds 1,024 CPUs, and Linux can have 8,192
  if (::sched_getaffinity(0, sizeof sets, sets.data()) == 0)
    return static_cast<uint32_t>(CPU_COUNT_S(sizeof sets, sets.data()));
  return static_cast<uint32_t>(std::max(1L, ::sysconf(_SC_NPROCESSORS_ONLN)));
}

} // namespace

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
  for (const auto& [path, is_unified] : cgroup_folders(groups, root, "memory")) {
    for (const auto* name : {"/memory.max", "/memory.high", "/memory.limit_in_bytes"})
      if (uint64_t limit = 0; std::ifstream{path + name} >> limit) lowest = std::min(lowest, limit);
    if (is_unified) continue;
    // The limit of a parent that the container cannot see.
    std::ifstream statistics{path + "/memory.stat"};
    std::string name;
    for (uint64_t value = 0; statistics >> name >> value;)
      if (name == "hierarchical_memory_limit") lowest = std::min(lowest, value);
  }
  return lowest;
}

uint32_t cgroup_cpu_limit(std::istream& groups, const std::string& root) {
  int64_t lowest = UINT32_MAX;
  for (const auto& [path, is_unified] : cgroup_folders(groups, root, "cpu")) {
    int64_t quota = 0, period = 0; // without a limit the quota is "max", or -1 in version 1
    if (is_unified) {
      std::ifstream{path + "/cpu.max"} >> quota >> period;
    } else {
      std::ifstream{path + "/cpu.cfs_quota_us"} >> quota;
      std::ifstream{path + "/cpu.cfs_period_us"} >> period;
    }
    if (quota > 0 && period > 0) lowest = std::min(lowest, (quota - 1) / period + 1);
  }
  return static_cast<uint32_t>(lowest);
}

uint32_t usable_cpus() {
  std::ifstream groups{"/proc/self/cgroup"};
  return std::min(cpus_of_affinity(), cgroup_cpu_limit(groups, "/sys/fs/cgroup"));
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

std::string directory_mark(const std::string& path) {
  struct statx found = {};
  if (::statx(AT_FDCWD, path.c_str(), 0, STATX_INO | STATX_BTIME, &found) != 0) return "";
  return std::to_string(found.stx_ino) + ' ' + std::to_string(found.stx_btime.tv_sec) + '.'
         + std::to_string(found.stx_btime.tv_nsec);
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
