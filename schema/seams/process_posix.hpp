// Process settings for a long-running program, made before it opens any file, and messages to a service
// manager.
#pragma once

#include <cstdint>
#include <iosfwd>
#include <string>

namespace pessoa {

// Opens /dev/null where stdin, stdout or stderr is closed. Else the next file would get that number, and log lines would be
// written into it.
void keep_standard_streams();

// Makes the allocator keep some freed memory. By default it returns the buffers of each large fetch to the kernel,
// and the page faults of the next fetch cost as much as all its other work.
void keep_freed_buffers();

// Raises the soft limit of open files to the hard one: it is low for programs that use select(). Returns what holds now.
uint64_t raise_descriptor_limit();
[[nodiscard]] uint64_t descriptor_limit();

// Connections take no descriptor from this one on: the rest is for files.
constexpr uint64_t descriptors_for_connections(uint64_t limit) { return limit - limit / 8; }

// The memory that this process can use: that of the machine, or the limit of its cgroup if that is lower. 0: unknown.
[[nodiscard]] uint64_t usable_memory_bytes();

// The lowest memory limit of a process's cgroups and their parents, in version 1 or 2; UINT64_MAX without one. `groups` has
// the format of /proc/self/cgroup, and `root` is where they are mounted.
[[nodiscard]] uint64_t cgroup_memory_limit(std::istream& groups, const std::string& root);

// The CPUs that this process can use, at least 1: those of its affinity mask, or the quota of its cgroup if that is lower.
[[nodiscard]] uint32_t usable_cpus();

// The lowest CPU quota of a process's cgroups and their parents, rounded up to whole CPUs; UINT32_MAX without one. The
// arguments are those of cgroup_memory_limit().
[[nodiscard]] uint32_t cgroup_cpu_limit(std::istream& groups, const std::string& root);

// Names the present run of this machine: another text after each restart, the same for all containers on it. Empty if the system
// does not tell.
[[nodiscard]] std::string machine_boot();

// Names a directory itself: it stays when that is renamed or mounted elsewhere, and a copy of its files has another. Empty if the
// system does not tell.
[[nodiscard]] std::string directory_mark(const std::string& path);

// Sends `state` ("READY=1") to the service manager that started this process (NOTIFY_SOCKET, as sd_notify(3) does). Does
// nothing without one; a failure is not worth more than a late unit, and is ignored.
void tell_service_manager(const char* state);

} // namespace pessoa
