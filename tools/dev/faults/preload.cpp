// libpessoa_faults.so, which `--faults` preloads into each node. It stands in front of the system calls that
// persistence/env/storage_env_posix.cpp makes, and does what the node's controls say. It also gives the node's
// connections a source address of their own, because a relayed or encrypted link does not tell a proxy who calls.
#include "tools/dev/faults/node_controls.hpp"
#include "tools/dev/faults/refuse_ring.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <dlfcn.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

namespace {

using pessoa::dev::node_controls;

node_controls* map_controls() {
  static node_controls healthy{};
  const char* path = std::getenv(pessoa::dev::node_controls_variable);
  if (path == nullptr) return &healthy;
  const int file = ::open(path, O_RDWR | O_CLOEXEC);
  void* mapped = ::mmap(nullptr, sizeof(node_controls), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (mapped == MAP_FAILED) std::abort(); // faults would pass unnoticed
  ::close(file);
  return static_cast<node_controls*>(mapped);
}

node_controls& controls() {
  static auto* const mapped = map_controls();
  return *mapped;
}

// Waits as a slow or hung disk would. True if the descriptor is on a disk that has a fault; `about` is then filled in.
bool await_disk(int descriptor, struct stat& about) {
  auto& disk = controls();
  if (disk.disk_delay_ms == 0 && !disk.disk_hangs && !disk.disk_is_limited) return false;
  // The node's log is a file too, and has to tell what happened.
  if (descriptor <= STDERR_FILENO || ::fstat(descriptor, &about) != 0) return false;
  if (!S_ISREG(about.st_mode) && !S_ISDIR(about.st_mode)) return false;
  if (const auto delay = disk.disk_delay_ms.load(); delay > 0) {
    ++disk.delayed;
    (void)::poll(nullptr, 0, static_cast<int>(delay));
  }
  if (disk.disk_hangs) ++disk.hung;
  while (disk.disk_hangs)
    (void)::poll(nullptr, 0, 5);
  return true;
}

void await_disk(int descriptor) {
  struct stat about {};
  await_disk(descriptor, about);
}

// As on a real file system, the rest of a file's last block takes no further space.
int64_t space_for(int64_t file_bytes) {
  constexpr int64_t block = 4096;
  return (file_bytes + block - 1) / block * block;
}

// False, with errno set, if the file would grow by more than is free.
bool admit_write(int descriptor, off_t position, const iovec* parts, int count) {
  auto& disk = controls();
  struct stat about {};
  if (!await_disk(descriptor, about) || !disk.disk_is_limited) return true;
  int64_t end = position;
  for (int i = 0; i < count; ++i)
    end += static_cast<int64_t>(parts[i].iov_len);
  const int64_t growth = space_for(end) - space_for(about.st_size);
  if (growth <= 0) return true;
  for (auto free = disk.free_bytes.load(); free >= growth;)
    if (disk.free_bytes.compare_exchange_weak(free, free - growth)) return true;
  ++disk.limited;
  errno = ENOSPC;
  return false;
}

void give_back(int64_t bytes) {
  if (bytes > 0 && controls().disk_is_limited) controls().free_bytes += bytes;
}

template <class Function>
Function* next_definition(const char* name) {
  return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

[[gnu::constructor]] void prepare_node() {
  pessoa::dev::refuse_io_uring();
  ::setenv("PESSOA_ALWAYS_CHECK_SPACE", "on", 1); // a full disk refuses the very next write
}

} // namespace

#define PESSOA_NEXT(name) static auto* const next = next_definition<decltype(name)>(#name)

extern "C" {

ssize_t pwritev(int descriptor, const iovec* parts, int count, off_t position) {
  PESSOA_NEXT(pwritev);
  return admit_write(descriptor, position, parts, count) ? next(descriptor, parts, count, position) : -1;
}

// It only checks the space, which the write then takes.
int fallocate(int descriptor, int mode, off_t position, off_t bytes) {
  PESSOA_NEXT(fallocate);
  struct stat about {};
  if (!await_disk(descriptor, about) || !controls().disk_is_limited
      || space_for(position + bytes) - space_for(about.st_size) <= controls().free_bytes)
    return next(descriptor, mode, position, bytes);
  ++controls().limited;
  errno = ENOSPC;
  return -1;
}

int fdatasync(int descriptor) {
  PESSOA_NEXT(fdatasync);
  await_disk(descriptor);
  return next(descriptor);
}

int fsync(int descriptor) {
  PESSOA_NEXT(fsync);
  await_disk(descriptor);
  return next(descriptor);
}

int ftruncate(int descriptor, off_t size) noexcept {
  static auto* const next = next_definition<int(int, off_t)>("ftruncate");
  struct stat about {};
  const bool has_fault = await_disk(descriptor, about);
  const int outcome = next(descriptor, size);
  if (outcome == 0 && has_fault) give_back(space_for(about.st_size) - space_for(size));
  return outcome;
}

int unlink(const char* path) noexcept {
  static auto* const next = next_definition<int(const char*)>("unlink");
  struct stat about {};
  const bool frees = controls().disk_is_limited && ::lstat(path, &about) == 0 && about.st_nlink == 1;
  const int outcome = next(path);
  if (outcome == 0 && frees) give_back(space_for(about.st_size));
  return outcome;
}

int statvfs(const char* path, struct statvfs* about) noexcept {
  static auto* const next = next_definition<int(const char*, struct statvfs*)>("statvfs");
  const int outcome = next(path, about);
  if (auto& disk = controls(); outcome == 0 && disk.disk_is_limited) {
    ++disk.limited;
    const auto blocks = static_cast<fsblkcnt_t>(disk.free_bytes.load()) / about->f_frsize;
    about->f_bavail = about->f_bfree = std::min(about->f_bavail, blocks);
  }
  return outcome;
}

int connect(int descriptor, const sockaddr* to, socklen_t size) {
  PESSOA_NEXT(connect);
  sockaddr_in source{AF_INET, 0, {controls().source_address}, {}};
  if (source.sin_addr.s_addr != 0 && to->sa_family == AF_INET
      && reinterpret_cast<const sockaddr_in*>(to)->sin_addr.s_addr == htonl(INADDR_LOOPBACK)) {
    const int on = 1; // connect() chooses the port, as it would have
    ::setsockopt(descriptor, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &on, sizeof on);
    (void)::bind(descriptor, reinterpret_cast<sockaddr*>(&source), sizeof source);
  }
  return next(descriptor, to, size);
}

} // extern "C"
