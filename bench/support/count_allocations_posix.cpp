// Counts each thread's calls of glibc's allocator, which `new` uses too. Loaded with LD_PRELOAD; no product links it.
//
// The counts are in the file $PESSOA_ALLOCATIONS_DIRECTORY/PID, which bench/commits/counters.py reads while the process runs.
// Counting makes no system call after a thread's first allocation.
#include <atomic>
#include <cerrno>
#include <climits>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <fcntl.h>
#include <malloc.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

namespace {

struct thread_slot {
  std::atomic<int64_t> thread_id, allocations;
};

constexpr size_t slots_max = 1024; // further threads share slots
thread_slot* slots = nullptr;
std::atomic<size_t> slots_used = 0;
[[gnu::tls_model("initial-exec")]] thread_local thread_slot* own_slot = nullptr; // other models may allocate

[[gnu::constructor]] void map_slots() {
  const auto* directory = std::getenv("PESSOA_ALLOCATIONS_DIRECTORY");
  if (directory == nullptr) return;
  char path[PATH_MAX];
  std::snprintf(path, sizeof path, "%s/%d", directory, getpid());
  constexpr auto size = slots_max * sizeof(thread_slot);
  const int file = open(path, O_CREAT | O_TRUNC | O_RDWR | O_CLOEXEC, 0600);
  auto* memory = file >= 0 && ftruncate(file, size) == 0
                     ? mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0)
                     : MAP_FAILED;
  if (memory == MAP_FAILED) {
    std::perror(path);
    _exit(1);
  }
  close(file);
  slots = static_cast<thread_slot*>(memory);
  // The benchmark's strace is a sibling of this process, and Yama lets a sibling attach only with this consent.
  prctl(PR_SET_PTRACER, getppid());
}

void count() {
  if (slots == nullptr) return;
  if (own_slot == nullptr) {
    own_slot = &slots[slots_used++ % slots_max];
    own_slot->thread_id = gettid();
  }
  own_slot->allocations.fetch_add(1, std::memory_order_relaxed);
}

} // namespace

extern "C" {

// glibc's own names, because dlsym() may allocate.
void* __libc_malloc(size_t size);
void* __libc_calloc(size_t members, size_t size);
void* __libc_realloc(void* old, size_t size);
void* __libc_memalign(size_t alignment, size_t size);

void* malloc(size_t size) noexcept {
  count();
  return __libc_malloc(size);
}
void* calloc(size_t members, size_t size) noexcept {
  count();
  return __libc_calloc(members, size);
}
void* realloc(void* old, size_t size) noexcept {
  count();
  return __libc_realloc(old, size);
}
void* memalign(size_t alignment, size_t size) noexcept {
  count();
  return __libc_memalign(alignment, size);
}
void* aligned_alloc(size_t alignment, size_t size) noexcept { return memalign(alignment, size); }
int posix_memalign(void** into, size_t alignment, size_t size) noexcept {
  auto* memory = memalign(alignment, size);
  if (memory == nullptr) return errno;
  *into = memory;
  return 0;
}

} // extern "C"
