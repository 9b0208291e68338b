#include "tools/cli/queue/work_signals.hpp"

#include "schema/base/assert.hpp"

#include <atomic>
#include <cerrno>
#include <csignal>
#include <poll.h>
#include <sys/eventfd.h>

namespace pessoa::cli {

namespace {

constexpr int work_signal_numbers[] = {SIGINT, SIGTERM, SIGCHLD};
constexpr std::chrono::nanoseconds same_signal_within = std::chrono::milliseconds{100};

std::atomic<int> work_signal_event{-1};
std::atomic<int64_t> first_stop_signal_ns{0}; // 0: none yet

// Only async-signal-safe operations: atomics, the clock and write().
void on_work_signal(int number) {
  const int saved = errno;
  if (number != SIGCHLD) {
    const std::chrono::nanoseconds now = std::chrono::steady_clock::now().time_since_epoch();
    int64_t first = 0;
    if (!first_stop_signal_ns.compare_exchange_strong(first, now.count())
        && now.count() - first > same_signal_within.count())
      ::_exit(128 + number);
  }
  (void)::eventfd_write(work_signal_event.load(), 1);
  errno = saved;
}

} // namespace

work_signals::work_signals() : event_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  PESSOA_ASSERT(event_.get() >= 0, errno);
  first_stop_signal_ns = 0;
  work_signal_event = event_.get();
  struct sigaction action {};
  action.sa_handler = on_work_signal;
  action.sa_flags = SA_RESTART | SA_NOCLDSTOP;
  for (const int number : work_signal_numbers)
    ::sigaction(number, &action, nullptr);
}

work_signals::~work_signals() {
  for (const int number : work_signal_numbers)
    std::signal(number, SIG_DFL);
  work_signal_event = -1;
}

bool work_signals::is_stop_asked() const { return first_stop_signal_ns != 0; }

void work_signals::wait_for(std::chrono::milliseconds time) const {
  pollfd at{event_.get(), POLLIN, 0};
  (void)::poll(&at, 1, static_cast<int>(time.count()));
  eventfd_t count = 0;
  (void)::eventfd_read(event_.get(), &count);
}

void work_signals::wake() const { (void)::eventfd_write(event_.get(), 1); }

} // namespace pessoa::cli
