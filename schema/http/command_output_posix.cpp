#include "schema/base/joined.hpp"
#include "schema/http/command_output.hpp"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <system_error>

namespace pessoa {

namespace {

error cannot_begin(int number) {
  return {ec::disconnected, "it cannot be started: " + std::generic_category().message(number)};
}

// The child inherits no blocked or ignored signal, and none of the descriptors, which may hold locks and ports.
result<pid_t> spawn_shell(std::string command, int output) {
  posix_spawn_file_actions_t files;
  ::posix_spawn_file_actions_init(&files);
  ::posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
  ::posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  ::posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
  sigset_t none, all;
  ::sigemptyset(&none);
  ::sigfillset(&all);
  posix_spawnattr_t attributes;
  ::posix_spawnattr_init(&attributes);
  ::posix_spawnattr_setsigmask(&attributes, &none);
  ::posix_spawnattr_setsigdefault(&attributes, &all);
  ::posix_spawnattr_setflags(&attributes,
                             POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSID);
  std::string name = "sh", option = "-c";
  char* const arguments[] = {name.data(), option.data(), command.data(), nullptr};
  pid_t child = 0;
  const int failure = ::posix_spawn(&child, "/bin/sh", &files, &attributes, arguments, environ);
  ::posix_spawnattr_destroy(&attributes);
  ::posix_spawn_file_actions_destroy(&files);
  if (failure != 0) return cannot_begin(failure);
  return child;
}

// Until the pipe is empty, or `text` is too long. False: the pipe has ended.
bool read_printed(int pipe, std::string& text, size_t bytes_max) {
  char piece[4096];
  while (text.size() <= bytes_max) {
    const auto size = ::read(pipe, piece, sizeof piece);
    if (size <= 0) return size < 0;
    text.append(piece, static_cast<size_t>(size));
  }
  return true;
}

// Waits for the child's end, not for that of the pipe, which an agent that it has started may keep open.
result<std::string> await_output(pid_t child, int pipe, std::chrono::seconds time_max, size_t bytes_max,
                                 const std::atomic<bool>& cancelled) {
  constexpr int check_interval_ms = 20;
  const auto deadline = std::chrono::steady_clock::now() + time_max;
  const error too_long{ec::invalid_config, "it prints too much"};
  std::string text;
  int status = 0;
  for (pollfd watched{pipe, POLLIN, 0}; ::waitpid(child, &status, WNOHANG) == 0;) {
    if (text.size() > bytes_max || cancelled || std::chrono::steady_clock::now() > deadline) {
      ::kill(-child, SIGKILL);
      ::waitpid(child, nullptr, 0);
      if (text.size() > bytes_max) return too_long;
      return {ec::disconnected, joined("it has not ended within ", time_max.count(), " s")};
    }
    ::poll(&watched, 1, check_interval_ms);
    if (!read_printed(pipe, text, bytes_max)) watched.fd = -1;
  }
  read_printed(pipe, text, bytes_max);
  if (text.size() > bytes_max) return too_long;
  if (status == 0) return text;
  return {ec::invalid_config, joined("it has ended with ", WIFEXITED(status) ? "status " : "signal ",
                                     WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status),
                                     "; its messages are in the log")};
}

} // namespace

result<std::string> output_of_command(const std::string& command, std::chrono::seconds time_max,
                                      size_t bytes_max, const std::atomic<bool>& cancelled) {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return cannot_begin(errno);
  ::fcntl(ends[0], F_SETFL, O_NONBLOCK);
  const auto child = spawn_shell(command, ends[1]);
  ::close(ends[1]);
  auto output = child ? await_output(*child, ends[0], time_max, bytes_max, cancelled) : child.error();
  ::close(ends[0]);
  return output;
}

} // namespace pessoa
