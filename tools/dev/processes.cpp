#include "tools/dev/processes.hpp"

#include "node/supervision.hpp"
#include "services/program/files.hpp"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <climits>
#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <optional>
#include <poll.h>
#include <sys/inotify.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

namespace pessoa::dev {

namespace {

using steady = std::chrono::steady_clock;

struct stat_line {
  char state = 'X';
  int threads = 0;
  uint64_t start_time = 0;
};

// Fields 3, 20 and 22 of /proc/PID/stat. The name in field 2 may contain anything, so counting begins after its last ')'.
std::optional<stat_line> read_stat(pid_t pid) {
  auto text = program::read_file("/proc/" + std::to_string(pid) + "/stat");
  if (!text) return std::nullopt;
  auto at = text->rfind(')');
  if (at == std::string::npos || at + 2 >= text->size()) return std::nullopt;
  std::string_view rest{*text};
  rest.remove_prefix(at + 2);
  stat_line out;
  out.state = rest.front();
  for (int field = 3; field < 22; ++field) {
    auto space = rest.find(' ');
    if (space == std::string_view::npos) return std::nullopt;
    rest.remove_prefix(space + 1);
    if (field + 1 == 20) std::from_chars(rest.data(), rest.data() + rest.size(), out.threads);
  }
  std::from_chars(rest.data(), rest.data() + rest.size(), out.start_time);
  return out;
}

// Tells when a process ends, also as a zombie: by a descriptor that becomes readable, or, where the kernel gives none (an
// old one, a container's filter, no descriptor left), by looking again and again.
class end_of_process {
public:
  explicit end_of_process(const process& p) : process_(p) {
    descriptor_ = static_cast<int>(::syscall(SYS_pidfd_open, p.pid, 0));
    // The pid may have passed to another process before the descriptor was made.
    gone_ = state_of(p) == process_state::gone;
  }
  end_of_process(const end_of_process&) = delete;
  end_of_process& operator=(const end_of_process&) = delete;
  ~end_of_process() {
    if (descriptor_ >= 0) ::close(descriptor_);
  }

  [[nodiscard]] bool has_come() {
    pollfd at{descriptor_, POLLIN, 0};
    if (!gone_) gone_ = descriptor_ >= 0 ? ::poll(&at, 1, 0) > 0 : state_of(process_) == process_state::gone;
    return gone_;
  }
  // For poll(); -1, which poll() passes over, when there is none.
  [[nodiscard]] int descriptor() const { return descriptor_; }
  // How long a poll() may last without missing it.
  [[nodiscard]] int bounded(int milliseconds) const {
    return descriptor_ >= 0 ? milliseconds : std::min(milliseconds, 10);
  }

private:
  process process_;
  int descriptor_;
  bool gone_;
};

int milliseconds_until(steady::time_point deadline) {
  auto left = std::chrono::duration_cast<std::chrono::milliseconds>(deadline - steady::now()).count();
  return static_cast<int>(std::clamp<int64_t>(left + 1, 0, 1 << 30));
}

// In the child, between fork and exec: only calls that are safe there.
[[noreturn]] void become(const spawn_request& request, char* const* arguments, char* const* variables,
                         int null_file, int log_file, pid_t parent) {
  if (request.dies_with_us) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != parent) ::_exit(127); // it ended before the line above
  }
  ::setsid();
  ::dup2(null_file, STDIN_FILENO);
  ::dup2(log_file, STDOUT_FILENO);
  ::dup2(log_file, STDERR_FILENO);
  ::syscall(SYS_close_range, 3u, ~0u, 0u);
  sigset_t none;
  sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  for (int number : {SIGINT, SIGTERM, SIGHUP, SIGPIPE})
    ::signal(number, SIG_DFL);
  ::execve(arguments[0], arguments, variables);
  ::_exit(127);
}

std::vector<std::string> assignments(const program::environment& variables) {
  std::vector<std::string> out;
  for (auto& entry : variables)
    out.push_back(entry.first + "=" + entry.second);
  return out;
}

// The last lines of a text, for an error message.
std::string tail(std::string_view text, size_t lines) {
  while (!text.empty() && text.back() == '\n')
    text.remove_suffix(1);
  size_t at = text.size();
  while (at > 0 && lines > 0) {
    --at;
    if (text[at] == '\n' && --lines == 0) return std::string{text.substr(at + 1)};
  }
  return std::string{text};
}

} // namespace

exec_list::exec_list(std::vector<std::string> texts) : texts_(std::move(texts)) {
  for (auto& text : texts_)
    pointers_.push_back(text.data());
  pointers_.push_back(nullptr);
}

exec_list::exec_list(const std::map<std::string, std::string>& variables)
    : exec_list(assignments(variables)) {}

process_state state_of(const process& p) {
  if (p.pid <= 0) return process_state::gone;
  auto found = read_stat(p.pid);
  if (!found) // no such file, or no descriptor left to read it with
    return ::kill(p.pid, 0) == 0 || errno != ESRCH ? process_state::up : process_state::gone;
  if (found->start_time != p.start_time) return process_state::gone;
  // A zombie with threads is one whose first thread has ended before the others: its ports and files are still taken.
  if ((found->state == 'Z' || found->state == 'X') && found->threads <= 1) return process_state::gone;
  return found->state == 'T' || found->state == 't' ? process_state::paused : process_state::up;
}

process identify(pid_t pid) {
  auto found = read_stat(pid);
  return {pid, found ? found->start_time : 0};
}

bool send_signal(const process& p, int signal) {
  if (state_of(p) == process_state::gone) return false;
  return ::kill(p.pid, signal) == 0;
}

bool await_paused(const process& p, bool paused, std::chrono::milliseconds patience) {
  auto deadline = steady::now() + patience;
  while ((state_of(p) == process_state::paused) != paused) {
    if (steady::now() >= deadline) return false;
    (void)::poll(nullptr, 0, 1);
  }
  return true;
}

bool await_end(const process& p, std::chrono::milliseconds patience) {
  auto deadline = steady::now() + patience;
  end_of_process end{p};
  while (!end.has_come() && steady::now() < deadline) {
    pollfd at{end.descriptor(), POLLIN, 0};
    (void)::poll(&at, 1, end.bounded(milliseconds_until(deadline)));
  }
  // If it is a child of this process, it would stay a zombie.
  (void)::waitpid(p.pid, nullptr, WNOHANG);
  return end.has_come();
}

result<process> spawn(const spawn_request& request) {
  auto failed = [](const std::string& what) {
    return error{ec::internal, what + ": " + std::strerror(errno)};
  };
  int null_file = ::open("/dev/null", O_RDWR | O_CLOEXEC);
  int log_file = ::open(request.log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  if (log_file < 0) {
    auto e = failed("cannot open " + request.log);
    ::close(null_file);
    return e;
  }
  const exec_list arguments{request.arguments};
  const exec_list variables{request.variables.value_or(program::process_environment())};
  pid_t self = ::getpid();
  pid_t child = ::fork();
  if (child == 0) become(request, arguments.data(), variables.data(), null_file, log_file, self);
  auto e = failed("cannot start a process");
  ::close(null_file);
  ::close(log_file);
  if (child < 0) return e;
  return identify(child);
}

result<std::string> await_line(const process& p, const std::string& log, size_t offset, std::string_view word,
                               std::chrono::milliseconds patience, int broken_off) {
  auto deadline = steady::now() + patience;
  // The watch begins before the first read, so that no change between reading and waiting is lost.
  int changes = ::inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
  // A user has a limited number of instances and of watches. Without one, the log is polled.
  const bool is_watched = changes >= 0 && ::inotify_add_watch(changes, log.c_str(), IN_MODIFY) >= 0;
  const int wait_ms_max = is_watched ? INT_MAX : 20;
  end_of_process end{p};
  pollfd at[] = {{changes, POLLIN, 0}, {end.descriptor(), POLLIN, 0}, {broken_off, POLLIN, 0}};
  auto outcome = [&]() -> result<std::string> {
    while (true) {
      bool gone = end.has_come(); // before reading: what it wrote last is seen
      auto text = program::read_file(log, offset);
      std::string_view fresh = text ? std::string_view{*text} : std::string_view{};
      for (auto rest = fresh; !rest.empty();) {
        auto newline = rest.find('\n');
        if (newline == std::string_view::npos) break;
        if (rest.starts_with(word)) return std::string{rest.substr(0, newline)};
        rest.remove_prefix(newline + 1);
      }
      if (const auto at = fresh.find(node::address_in_use_line); gone && at != std::string_view::npos)
        return error{ec::address_in_use, tail(fresh.substr(0, at), 12)};
      if (gone) return error{ec::storage_failed, tail(fresh, 12)};
      if (steady::now() >= deadline) return error{ec::timed_out, tail(fresh, 12)};
      if (at[2].revents != 0) return error{ec::shutting_down, tail(fresh, 12)};
      (void)::poll(at, 3, end.bounded(std::min(milliseconds_until(deadline), wait_ms_max)));
      char events[4096];
      while (::read(changes, events, sizeof events) > 0) {
      }
    }
  }();
  ::close(changes);
  return outcome;
}

std::string own_path() {
  auto found = std::filesystem::read_symlink("/proc/self/exe").string();
  // A guardian outlives an upgrade, and then starts the new program.
  if (constexpr std::string_view replaced = " (deleted)"; found.ends_with(replaced))
    found.resize(found.size() - replaced.size());
  return found;
}

} // namespace pessoa::dev
