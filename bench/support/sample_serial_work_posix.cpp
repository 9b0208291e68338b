// Samples which actor runs and which locks are held, by CPU time. Loaded with LD_PRELOAD; no product links it.
//
// The samples are in the file $PESSOA_SAMPLES_DIRECTORY/PID, which bench/thread_shares.py reads while the process runs. The
// locks inside the allocator and the kernel are not seen.
#include <algorithm>
#include <array>
#include <atomic>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <string>
#include <sys/mman.h>
#include <unistd.h>
#include <utility>

namespace {

struct sample {
  uintptr_t is_taken, actor;      // the innermost one, or 0
  std::array<uintptr_t, 6> locks; // 0: a free place
};

constexpr size_t samples_max = size_t{1} << 17U;
sample* samples = nullptr;
std::atomic<size_t> samples_taken = 0;
[[gnu::tls_model("initial-exec")]] thread_local sample present{1, 0, {}}; // other models may allocate

void take_sample(int /*signal*/) {
  if (const auto index = samples_taken++; index < samples_max) samples[index] = present;
}

[[gnu::constructor]] void begin_sampling() {
  const auto* directory = std::getenv("PESSOA_SAMPLES_DIRECTORY");
  if (directory == nullptr) return;
  const auto path = std::string{directory} + '/' + std::to_string(getpid());
  constexpr auto size = samples_max * sizeof(sample);
  const int file = open(path.c_str(), O_CREAT | O_TRUNC | O_RDWR | O_CLOEXEC, 0600);
  auto* memory = file >= 0 && ftruncate(file, size) == 0
                     ? mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0)
                     : MAP_FAILED;
  if (memory == MAP_FAILED) {
    std::perror(path.c_str());
    _exit(1);
  }
  close(file);
  samples = static_cast<sample*>(memory);
  // Unlike that of setitimer(), this timer does not outlive an exec.
  sigevent event{};
  event.sigev_notify = SIGEV_SIGNAL;
  event.sigev_signo = SIGPROF;
  timer_t timer = nullptr;
  const itimerspec period{{0, 1'000'000}, {0, 1'000'000}};
  if (std::signal(SIGPROF, take_sample) == SIG_ERR
      || timer_create(CLOCK_PROCESS_CPUTIME_ID, &event, &timer) != 0
      || timer_settime(timer, 0, &period, nullptr) != 0)
    _exit(1);
}

void replace_lock(const void* from, const void* to) {
  auto* place = std::ranges::find(present.locks, reinterpret_cast<uintptr_t>(from));
  if (place != present.locks.end()) *place = reinterpret_cast<uintptr_t>(to);
}

template <class Lock>
int note_locked(Lock* lock, int status) {
  if (status == 0) replace_lock(nullptr, lock);
  return status;
}

template <class Wait>
int without_lock(pthread_mutex_t* lock, const Wait& wait) {
  replace_lock(lock, nullptr);
  const int status = wait();
  replace_lock(nullptr, lock);
  return status;
}

} // namespace

// Not a static variable with an initialiser, whose guard may take a lock.
#define PESSOA_NEXT(function, symbol)                                                                        \
  static std::atomic<void*> found = nullptr;                                                                 \
  if (found == nullptr) found = dlsym(RTLD_NEXT, symbol);                                                    \
  const auto next = reinterpret_cast<decltype(&(function))>(found.load())

#define PESSOA_REACTIVATE "_ZN3caf15scheduled_actor10reactivateERNS_15mailbox_elementE"

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): glibc's are reserved names
extern "C" {

// caf::scheduled_actor::reactivate, which handles one message.
int reactivate(void* actor, void* message) asm(PESSOA_REACTIVATE);
int reactivate(void* actor, void* message) {
  PESSOA_NEXT(reactivate, PESSOA_REACTIVATE);
  const auto outer = std::exchange(present.actor, reinterpret_cast<uintptr_t>(actor));
  const int outcome = next(actor, message);
  present.actor = outer;
  return outcome;
}

int pthread_mutex_lock(pthread_mutex_t* lock) noexcept {
  PESSOA_NEXT(pthread_mutex_lock, "pthread_mutex_lock");
  return note_locked(lock, next(lock));
}
int pthread_mutex_trylock(pthread_mutex_t* lock) noexcept {
  PESSOA_NEXT(pthread_mutex_trylock, "pthread_mutex_trylock");
  return note_locked(lock, next(lock));
}
int pthread_mutex_unlock(pthread_mutex_t* lock) noexcept {
  PESSOA_NEXT(pthread_mutex_unlock, "pthread_mutex_unlock");
  replace_lock(lock, nullptr);
  return next(lock);
}
int pthread_rwlock_wrlock(pthread_rwlock_t* lock) noexcept {
  PESSOA_NEXT(pthread_rwlock_wrlock, "pthread_rwlock_wrlock");
  return note_locked(lock, next(lock));
}
int pthread_rwlock_unlock(pthread_rwlock_t* lock) noexcept {
  PESSOA_NEXT(pthread_rwlock_unlock, "pthread_rwlock_unlock");
  replace_lock(lock, nullptr);
  return next(lock);
}
int pthread_cond_wait(pthread_cond_t* condition, pthread_mutex_t* lock) {
  PESSOA_NEXT(pthread_cond_wait, "pthread_cond_wait");
  return without_lock(lock, [&] { return next(condition, lock); });
}
int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* lock, const timespec* end) {
  PESSOA_NEXT(pthread_cond_timedwait, "pthread_cond_timedwait");
  return without_lock(lock, [&] { return next(condition, lock, end); });
}
int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* lock, clockid_t clock,
                           const timespec* end) {
  PESSOA_NEXT(pthread_cond_clockwait, "pthread_cond_clockwait");
  return without_lock(lock, [&] { return next(condition, lock, clock, end); });
}

} // extern "C"
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
