#include "tools/cli/queue/job_processes.hpp"

#include "schema/base/assert.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <set>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>

namespace pessoa::cli {

namespace {

error no_job_process() { return {ec::internal, joined("cannot start a process: ", std::strerror(errno))}; }

bool is_runnable_file(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_regular_file(path, ignored) && ::access(path.c_str(), X_OK) == 0;
}

// Shells and `timeout` make further process groups in a session, and only /proc lists those.
void signal_sessions(const std::set<pid_t>& sessions, int signal) {
  if (sessions.empty()) return;
  for (const auto session : sessions)
    ::kill(-session, signal);
  std::set<pid_t> groups = sessions;
  std::error_code failure;
  for (std::filesystem::directory_iterator each{"/proc", failure}, end; !failure && each != end;
       each.increment(failure)) {
    const pid_t process = std::atoi(each->path().filename().c_str());
    if (process <= 0 || !sessions.contains(::getsid(process))) continue;
    if (const auto group = ::getpgid(process); group > 1 && groups.insert(group).second)
      ::kill(-group, signal);
  }
}

// The child begins with all signals blocked, so that none of our handlers runs in it.
pid_t fork_with_signals_blocked() {
  sigset_t all, before;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  const pid_t child = ::fork();
  if (child != 0) ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return child;
}

} // namespace

result<std::string> find_job_program(const std::string& name, const program::environment& variables) {
  const bool is_path = name.find('/') != std::string::npos;
  if (is_path && is_runnable_file(name)) return name;
  if (!is_path) {
    const auto path = variables.find("PATH");
    for (const auto& directory : split_at(path == variables.end() ? "/bin:/usr/bin" : path->second, ':'))
      if (auto file = joined(directory.empty() ? "." : directory, "/", name); is_runnable_file(file))
        return file;
  }
  const bool exists = ::access(name.c_str(), F_OK) == 0;
  if (is_path && exists)
    return error{ec::invalid_argument, pessoa::quoted(name) + " is not a file that you may execute"};
  if (is_path) return error{ec::not_found, "there is no program " + pessoa::quoted(name)};
  return error{ec::not_found, "there is no program " + pessoa::quoted(name) + " on the PATH"
                                  + (exists ? "; write ./ before the name of a file in this directory" : "")};
}

result<std::unique_ptr<job_processes>>
job_processes::create(std::string path, std::vector<std::string> arguments, size_t count_max) {
  void* shared =
      ::mmap(nullptr, count_max * sizeof(slot), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (shared == MAP_FAILED) return no_job_process();
  const std::span slots{static_cast<slot*>(shared), count_max};
  std::ranges::uninitialized_value_construct(slots);
  std::unique_ptr<job_processes> out{new job_processes{std::move(path), std::move(arguments), slots}};
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return no_job_process();
  const program::owned_descriptor reading_end{ends[0]};
  out->lives_ = program::owned_descriptor{ends[1]};
  out->guardian_ = fork_with_signals_blocked();
  if (out->guardian_ == 0) out->guard(reading_end.get());
  if (out->guardian_ < 0) return no_job_process();
  return out;
}

job_processes::~job_processes() {
  lives_ = program::owned_descriptor{};
  if (guardian_ > 0) (void)::waitpid(guardian_, nullptr, 0);
  ::munmap(slots_.data(), slots_.size_bytes());
}

// A child has the pipe open until its exec, so its slot is filled before the pipe ends.
void job_processes::guard(int worker_lives) const {
  ::close(lives_.get());
  // It must survive a kill of the worker's process group, or of its name.
  ::setsid();
  ::prctl(PR_SET_NAME, "queue-guardian");
  char never_written = 0;
  while (::read(worker_lives, &never_written, 1) < 0 && errno == EINTR) {
  }
  std::set<pid_t> sessions;
  for (const auto& each : slots_)
    if (each.session != 0) sessions.insert(each.session);
  signal_sessions(sessions, SIGKILL);
  ::_exit(0);
}

// After a fork beside other threads, only async-signal-safe functions may be called.
void job_processes::execute(slot& own, const job_input& input, const dev::exec_list& variables,
                            pid_t worker) const {
  own.session = ::getpid();
  ::setsid();
  ::prctl(PR_SET_PDEATHSIG, SIGKILL); // in case the guardian is killed too
  if (::getppid() != worker) ::_exit(1);
  for (const int number : {SIGINT, SIGTERM, SIGCHLD, SIGPIPE}) {
    ::signal(number, SIG_IGN); // drops a Ctrl-C that came before setsid()
    ::signal(number, SIG_DFL);
  }
  sigset_t none;
  ::sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  if ((!input.errors || ::dup2(input.errors.get(), STDERR_FILENO) >= 0)
      && ::dup2(input.value.get(), STDIN_FILENO) >= 0 && ::fcntl(input.details.get(), F_SETFD, 0) == 0)
    ::execve(path_.c_str(), arguments_.data(), variables.data());
  own.exec_error = errno;
  ::_exit(1);
}

job_processes::slot* job_processes::slot_of(pid_t session) {
  const auto found = std::ranges::find_if(slots_, [&](const slot& each) { return each.session == session; });
  return found == slots_.end() ? nullptr : &*found;
}

result<pid_t> job_processes::start(const job_input& input) {
  auto* unused = slot_of(0);
  PESSOA_ASSERT(unused != nullptr);
  const dev::exec_list variables{input.variables};
  const pid_t worker = ::getpid();
  const pid_t child = fork_with_signals_blocked();
  if (child == 0) execute(*unused, input, variables, worker);
  if (child < 0) return no_job_process();
  unused->session = child;
  return child;
}

void job_processes::send(pid_t process, int signal) {
  slot_of(process)->was_signalled = true;
  signal_sessions({process}, signal);
}

std::optional<job_exit> job_processes::collect() {
  for (;;) {
    // Until it is reaped, no other process can get its id.
    siginfo_t ended{};
    if (::waitid(P_ALL, 0, &ended, WEXITED | WNOHANG | WNOWAIT) != 0 || ended.si_pid == 0)
      return std::nullopt;
    std::optional<job_exit> out;
    if (auto* own = slot_of(ended.si_pid)) {
      const bool has_exited = ended.si_code == CLD_EXITED;
      out = {ended.si_pid, has_exited ? ended.si_status : 0, has_exited ? 0 : ended.si_status,
             own->exec_error.exchange(0)};
      if (std::exchange(own->was_signalled, false) || ended.si_status != 0)
        signal_sessions({ended.si_pid}, SIGKILL);
      own->session = 0;
    }
    (void)::waitpid(ended.si_pid, nullptr, 0);
    if (out) return out;
  }
}

} // namespace pessoa::cli
