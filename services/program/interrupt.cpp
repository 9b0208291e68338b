#include "services/program/interrupt.hpp"

#include "schema/base/assert.hpp"

#include <cerrno>
#include <csignal>
#include <ctime>
#include <fcntl.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

namespace pessoa::program {

namespace {

std::atomic<int> caught{0};
std::atomic<int> writing_end{-1};

// Only async-signal-safe operations: atomics and write().
void on_signal(int number) {
  int before = caught.exchange(number);
  if (before != 0) ::_exit(128 + number);
  int saved = errno;
  char byte = 1;
  [[maybe_unused]] auto ignored = ::write(writing_end.load(), &byte, 1);
  errno = saved;
}

} // namespace

interrupts::interrupts(std::stop_token of_part) : of_part_(std::move(of_part)) {
  PESSOA_ASSERT(::pipe2(pipe_, O_CLOEXEC | O_NONBLOCK) == 0, errno);
  if (of_part_.stop_possible()) {
    on_stop_.emplace(of_part_, [this] { (void)write_all(pipe_[1], "1"); });
    return;
  }
  PESSOA_ASSERT(writing_end.load() == -1);
  caught = 0;
  writing_end = pipe_[1];
  struct sigaction action {};
  action.sa_handler = on_signal;
  for (int number : {SIGINT, SIGTERM})
    ::sigaction(number, &action, nullptr);
}

interrupts::~interrupts() {
  if (!on_stop_) {
    for (int number : {SIGINT, SIGTERM})
      std::signal(number, SIG_DFL);
    writing_end = -1;
  }
  on_stop_.reset();
  ::close(pipe_[0]);
  ::close(pipe_[1]);
}

int interrupts::signal() const { return !on_stop_ ? caught.load() : of_part_.stop_requested() ? SIGTERM : 0; }

bool interrupts::wait_for(std::chrono::nanoseconds time) const {
  if (raised()) return false;
  if (time.count() <= 0) return true;
  pollfd at{pipe_[0], POLLIN, 0};
  timespec left{static_cast<time_t>(time.count() / 1'000'000'000),
                static_cast<long>(time.count() % 1'000'000'000)};
  (void)::ppoll(&at, 1, &left, nullptr);
  return !raised();
}

end_watch::end_watch(const interrupts& signals, int output, std::function<void()> ended,
                     std::chrono::milliseconds grace)
    : stop_(::eventfd(0, EFD_CLOEXEC)) {
  PESSOA_ASSERT(stop_ >= 0, errno);
  thread_ = std::thread{[this, signal_end = signals.descriptor(), output, grace, ended = std::move(ended)] {
    // A negative descriptor is ignored by poll; POLLERR needs no asking.
    pollfd at[] = {{stop_, POLLIN, 0}, {signal_end, POLLIN, 0}, {output, 0, 0}};
    while (true) {
      if (::poll(at, 3, -1) < 0) continue;
      if (at[0].revents != 0) return;
      if (at[1].revents != 0 || (at[2].revents & POLLERR) != 0) {
        if (grace.count() == 0 || ::poll(at, 1, static_cast<int>(grace.count())) <= 0) ended();
        return;
      }
      // POLLHUP alone (a terminal that hung up) is no reason to spin: writing will tell.
      if (at[2].revents != 0) at[2].fd = -1;
    }
  }};
}

end_watch::~end_watch() {
  uint64_t one = 1;
  [[maybe_unused]] auto ignored = ::write(stop_, &one, sizeof one);
  thread_.join();
  ::close(stop_);
}

end_watch exit_soon_after_signal(const interrupts& signals) {
  return {signals, -1, [&signals] { ::_exit(128 + signals.signal()); }, std::chrono::milliseconds{500}};
}

termination_watch::termination_watch(const interrupts& signals, std::function<void()> give_up) {
  constexpr std::chrono::seconds grace{5};
  const auto if_terminated = [this, &signals, give_up = std::move(give_up)] {
    has_called_ = signals.signal() == SIGTERM;
    if (has_called_) give_up();
  };
  watch_.emplace(signals, -1, if_terminated, grace);
}

bool termination_watch::finish() {
  watch_.reset();
  return has_called_;
}

} // namespace pessoa::program
