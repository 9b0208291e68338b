#include "tools/cli/queue/error_relay.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "schema/base/utf8.hpp"
#include "schema/records/queue_progress.hpp"
#include "services/program/console.hpp"

#include <array>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <utility>

namespace pessoa::cli {

namespace {

// More than a letter takes, so that a character which is cut at the beginning is not part of it.
constexpr size_t kept_error_bytes = 4 * death_reason_bytes_max;

error no_error_pipe() {
  return {ec::internal, joined("cannot read a job's error output: ", std::strerror(errno))};
}

} // namespace

bool job_errors::pass_on() {
  const std::lock_guard lock{mutex_};
  // A writer that never pauses must not keep the caller here.
  int available = 0;
  (void)::ioctl(pipe_.get(), FIONREAD, &available);
  std::array<char, 16U << 10U> buffer{};
  for (ssize_t left = available;;) {
    const auto count = ::read(pipe_.get(), buffer.data(), buffer.size());
    if (count <= 0) return count < 0 && (errno == EAGAIN || errno == EINTR);
    const std::string_view piece{buffer.data(), static_cast<size_t>(count)};
    (void)program::write_all(STDERR_FILENO, piece);
    last_ += piece;
    if (last_.size() > kept_error_bytes) last_.erase(0, last_.size() - kept_error_bytes);
    left -= count;
    if (left <= 0) return true;
  }
}

std::string job_errors::tail(size_t bytes_max) {
  constexpr std::string_view omission = "...";
  pass_on();
  const std::lock_guard lock{mutex_};
  auto text = printable_text(std::string_view{last_}.substr(0, last_.find_last_not_of(" \t\r\n") + 1));
  if (text.size() <= bytes_max) return text;
  return joined(omission, last_characters(text, bytes_max - omission.size()));
}

result<std::unique_ptr<error_relay>> error_relay::create() {
  program::owned_descriptor event{::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
  if (!event) return no_error_pipe();
  return std::make_unique<error_relay>(std::move(event));
}

result<error_relay::job_pipe> error_relay::open() {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return no_error_pipe();
  job_pipe out{program::owned_descriptor{ends[1]},
               std::make_shared<job_errors>(program::owned_descriptor{ends[0]})};
  if (::fcntl(ends[0], F_SETFL, O_NONBLOCK) != 0) return no_error_pipe();
  const std::lock_guard lock{mutex_};
  added_.push_back(out.errors);
  (void)::eventfd_write(event_.get(), 1);
  return out;
}

error_relay::~error_relay() {
  {
    const std::lock_guard lock{mutex_};
    stops_ = true;
  }
  (void)::eventfd_write(event_.get(), 1);
  thread_.join();
}

void error_relay::run() {
  std::vector<std::shared_ptr<job_errors>> pipes;
  for (bool stops = false; !stops;) {
    {
      const std::lock_guard lock{mutex_};
      for (auto& added : std::exchange(added_, {}))
        pipes.push_back(std::move(added));
      stops = stops_;
    }
    std::vector<pollfd> watched;
    watched.reserve(pipes.size() + 1);
    for (const auto& each : pipes)
      watched.push_back({each->descriptor(), POLLIN, 0});
    watched.push_back({event_.get(), POLLIN, 0});
    (void)::poll(watched.data(), watched.size(), stops ? 0 : -1);
    eventfd_t ignored = 0;
    (void)::eventfd_read(event_.get(), &ignored);
    for (size_t i = 0; i < pipes.size(); ++i)
      if ((stops || watched[i].revents != 0) && !pipes[i]->pass_on()) pipes[i].reset();
    std::erase(pipes, nullptr);
  }
}

} // namespace pessoa::cli
